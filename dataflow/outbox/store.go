package outbox

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A Store is a [Destination] that keeps spilled pieces where all hosts can read them. Its methods are called
// concurrently, also during Send.
//
// Pieces are deleted after Send. So a Store must recognize a checkpoint that it has got before, without loading them.
type Store interface {
	// Put stores data durably. It must not keep the slice.
	Put(ctx context.Context, id string, data []byte) error
	// Get returns the data, or an error that wraps [fs.ErrNotExist].
	Get(ctx context.Context, id string) ([]byte, error)
	// Delete removes the data of all IDs in [from, to), in the order of their bytes.
	Delete(ctx context.Context, from, to string) error
}

var errChecksum = errors.New("its checksum is wrong")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func appendChecksum(data []byte) []byte {
	return binary.LittleEndian.AppendUint32(data, crc32.Checksum(data, castagnoli))
}

// cutChecksum undoes appendChecksum. It returns nil and false if the checksum is wrong.
func cutChecksum(data []byte) ([]byte, bool) {
	n := len(data) - crc32.Size
	if n < 0 || binary.LittleEndian.Uint32(data[n:]) != crc32.Checksum(data[:n], castagnoli) {
		return nil, false
	}
	return data[:n], true
}

// loadSpilled reads a piece and checks it.
func loadSpilled(ctx context.Context, store Store, id string) ([]byte, error) {
	data, err := store.Get(ctx, id)
	switch data, ok := cutChecksum(data); {
	case errors.Is(err, fs.ErrNotExist):
		if _, ok := operator.As[operator.Ledgered](store); ok {
			return nil, fmt.Errorf("%w: %w", err, &operator.LostOutput{Reason: "the destination has lost its records"})
		}
		if _, ok := store.(*spill); ok {
			err = fmt.Errorf("%w (if the last run had another -state or -copies-url, run with that)", err)
		}
	case err != nil:
		return nil, err
	case ok:
		return data, nil
	default:
		err = errChecksum
	}
	return nil, operator.Permanent(fmt.Errorf("%w; its records are lost; start from an earlier checkpoint with "+
		"-from, or go on without them: "+remedy.Say("give the step another name")+
		", and start once with -drop-state", err))
}

// files is the Store in the directory of a step. It also knows the latest checkpoint that this host has sent, and how
// far it has come with the next.
type files struct{ dir string }

func (f *files) Put(_ context.Context, id string, data []byte) error {
	if err := durable.MakeDir(f.spillDir()); err != nil {
		return err
	}
	return durable.WriteFile(filepath.Join(f.spillDir(), id), data, 0o600)
}

func (f *files) spillDir() string { return filepath.Join(f.dir, "outbox") }

func (f *files) Get(_ context.Context, id string) ([]byte, error) {
	return os.ReadFile(filepath.Join(f.spillDir(), id))
}

func (f *files) Delete(_ context.Context, from, to string) error {
	entries, err := os.ReadDir(f.spillDir())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if from <= e.Name() && e.Name() < to {
			err = errors.Join(err, os.Remove(filepath.Join(f.spillDir(), e.Name())))
		}
	}
	return err
}

func (f *files) sentPath(state string) string { return filepath.Join(f.dir, "outbox-sent-"+state) }

// lastSent returns 0 if it does not know. The checkpoint is then sent again.
func (f *files) lastSent(state string) uint64 {
	text, _ := os.ReadFile(f.sentPath(state))
	checkpoint, err := strconv.ParseUint(string(text), 10, 64)
	if err != nil {
		return 0
	}
	return checkpoint
}

func (f *files) setLastSent(state string, checkpoint uint64) error {
	return durable.WriteFile(f.sentPath(state), formatSent(checkpoint), 0o600)
}

// overwriteLastSent is setLastSent without a sync.
func (f *files) overwriteLastSent(state string, checkpoint uint64) error {
	return overwrite(f.sentPath(state), formatSent(checkpoint))
}

// overwrite writes in place, because some file systems flush a file that is truncated or renamed.
func overwrite(path string, data []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(data)
	return errors.Join(err, file.Close())
}

// formatSent gives all numbers the same length, so that each overwrites the whole of another.
func formatSent(checkpoint uint64) []byte { return fmt.Appendf(nil, "%020d", checkpoint) }

func (f *files) progressPath() string { return filepath.Join(f.dir, "outbox-progress") }

// progress returns nil if it does not know.
func (f *files) progress() []byte {
	b, _ := os.ReadFile(f.progressPath())
	return b
}

func (f *files) setProgress(b []byte) error { return durable.WriteFile(f.progressPath(), b, 0o600) }

// removeProgress ignores errors, because a file that stays belongs to no later pieces.
func (f *files) removeProgress() { _ = os.Remove(f.progressPath()) }

func (f *files) positionPath() string { return filepath.Join(f.dir, "outbox-position") }

// position returns the saved position of a backlog, or nil if it does not know.
func (f *files) position() []byte {
	b, _ := os.ReadFile(f.positionPath())
	if len(b) < lengthBytes {
		return nil
	}
	size := min(uint64(binary.LittleEndian.Uint32(b)), uint64(len(b)-lengthBytes))
	b, _ = cutChecksum(b[lengthBytes:][:size])
	return b
}

// overwritePosition saves a position without a sync. Its checksum shows if a power cut has torn it.
func (f *files) overwritePosition(b []byte) error {
	return overwrite(f.positionPath(), appendPart(nil, nil, appendChecksum(b)))
}
