package transfer

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// maxOpenFiles limits the files that a writer keeps open.
const maxOpenFiles = 32

// A storeWriter writes the pieces of one subtask.
type storeWriter struct {
	store   *store
	open    map[string]*os.File // by name below the hidden directory
	order   []string            // names of the open files, the least recently opened first
	failed  map[string]error    // reasons to refuse unfinished versions, by name
	logged  int                 // number of outdated versions
	current *transaction
}

func newStoreWriter(s *store) *storeWriter {
	return &storeWriter{store: s, open: map[string]*os.File{}, failed: map[string]error{}, current: newTransaction(s)}
}

// Write writes pieces without emitting files. Flows call WriteEmit; tests of the sink call Write.
func (w *storeWriter) Write(ctx context.Context, b *operator.Records[piece]) error {
	return w.WriteEmit(ctx, b, func(File, operator.Timestamp) error { return nil })
}

// WriteEmit writes pieces and emits the files that are whole.
func (w *storeWriter) WriteEmit(
	ctx context.Context, b *operator.Records[piece], emit func(File, operator.Timestamp) error,
) error {
	for i := range b.Values {
		p := &b.Values[i]
		file, isWhole, err := w.write(ctx, p)
		if err != nil {
			return err
		}
		if isWhole {
			if err := emit(file, b.Times[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// write writes a piece. If it completes a file that may be stored, write returns the file.
func (w *storeWriter) write(ctx context.Context, p *piece) (file File, isWhole bool, err error) {
	if p.WantsCommit {
		w.current.isWanted = true
		return File{}, false, nil
	}
	for _, v := range p.Outdated {
		w.discard(partName(p.Chunk.Path, v))
	}
	if p.IsLate {
		w.logLate(p)
	}
	if p.IsDoubtful {
		w.store.site.Log.Warn("the uploads of two contents of a file overlap, so the one with the later modification "+
			"time is kept; if the file has been set back to the other, upload it again", "file", p.Chunk.Path)
	}
	if p.IsLate || p.Chunk.Withdraws() {
		return File{}, false, nil
	}

	name := partName(p.Chunk.Path, versionOf(&p.Chunk))
	if p.IsReleased {
		return w.passMarker(name, p)
	}
	reason := w.failed[name]
	if p.Refused != "" {
		reason = errors.New(p.Refused)
	} else if reason == nil {
		if reason, err = w.writeChunk(ctx, name, p); err != nil {
			return File{}, false, err
		}
	}
	if !p.IsWhole && p.Refused == "" {
		if reason != nil {
			w.failed[name] = reason
		}
		if !p.IsRepeat {
			w.current.leaveUnfinished(name, &p.Chunk)
		}
		return File{}, false, nil
	}
	return w.finish(name, p, reason)
}

// finish adds the version of a last piece to the transaction, unless there is a reason to refuse it.
func (w *storeWriter) finish(name string, p *piece, reason error) (file File, isWhole bool, err error) {
	file = w.fileOf(name, p)
	if reason == nil {
		reason, err = w.check(name, &file, p)
	}
	isGuarded := p.IsNew && w.store.shows
	isFree := isGuarded && !exists(w.store.pathOf(file.Path))
	if reason == nil && err == nil && isGuarded && !isFree && !w.store.replaces {
		reason, err = w.store.checkExisting(file)
	}
	if err != nil {
		return File{}, false, err
	}
	if reason != nil {
		w.discard(name)
		w.current.refuse(name, file)
		if isGuarded {
			w.current.guard(file.Path)
		}
		if err := w.store.site.Refuse(*p, reason); err != nil {
			return File{}, false, err
		}
		return File{}, false, w.store.markRefused(name)
	}

	isMarker := p.Chunk.ManifestParts > 0
	w.close(name)
	w.close(name + manifestSuffix)
	w.current.add(name, file, isFree, isMarker)
	if w.store.shows {
		file.Location = w.store.pathOf(file.Path)
	}
	return file, w.store.shows || !isMarker, nil
}

// fileOf returns the file of a last piece, at its hidden location.
func (w *storeWriter) fileOf(name string, p *piece) File {
	k := &p.Chunk
	return File{
		Path: k.Path, Version: cmp.Or(p.Final, k.Version), Size: k.Size, Modified: limitTime(k.Modified), Hash: k.Hash,
		Location: w.store.hiddenPath(name),
	}
}

// passMarker returns a marker that [Files] has held, or refuses it.
func (w *storeWriter) passMarker(name string, p *piece) (file File, isWhole bool, err error) {
	if p.Refused != "" {
		return File{}, false, w.store.site.Refuse(*p, errors.New(p.Refused))
	}
	file = w.fileOf(name, p)
	w.current.add(name, file, false, false)
	return file, true, nil
}

// maxLogged is the number of outdated versions that a writer logs.
const maxLogged = 10

func (w *storeWriter) logLate(p *piece) {
	w.store.site.LeaveOut("versions outdated", 1, "nothing after a restart of a sender; otherwise check its clock")
	w.logged++
	if w.logged <= maxLogged {
		w.store.site.Log.Warn("left out a version of a file, because a later one has been stored. Either its sender "+
			"has repeated it after a restart, or that sender's clock is behind the one that made the stored version",
			"file", p.Chunk.Path, "version", p.Chunk.Version)
	}
}

// writeChunk writes the data of a chunk to its position. While the volume is full, it waits. It
// returns a reason if the version cannot be stored.
func (w *storeWriter) writeChunk(ctx context.Context, name string, p *piece) (reason, err error) {
	names := []string{name} // the data belongs in the last one
	if _, isPart := p.Chunk.part(); isPart {
		names = []string{name, name + manifestSuffix}
	} else if p.Chunk.ManifestParts > 0 {
		names = []string{name + manifestSuffix, name}
	}
	err = w.store.waitForSpace(ctx, p.Chunk.Path, func() (err error) {
		var f *os.File
		for _, name := range names {
			if f, err = w.openPart(name, p.IsFirst); err != nil {
				return err
			}
			w.current.touch(name)
		}
		_, err = f.WriteAt(p.Chunk.Data, p.Chunk.Offset)
		return err
	})
	switch {
	case err == nil:
		return nil, nil
	case isTooLarge(err):
		return fmt.Errorf("%w; store the files on a volume that takes %d bytes in a file", err, p.Chunk.Size), nil
	case !errors.Is(err, os.ErrNotExist):
		return nil, w.store.describeError("write", p.Chunk.Path, err)
	}
	if err := w.store.checkMounted(); err != nil {
		return nil, err
	}
	return fmt.Errorf("its first chunks are no longer in %q; restore that directory, or go on without the file and "+
		"send it again", w.store.hidden), nil
}

// openPart opens the hidden file of a version. It makes the file only for the first chunk.
func (w *storeWriter) openPart(name string, isFirst bool) (*os.File, error) {
	if f := w.open[name]; f != nil {
		return f, nil
	}
	if len(w.order) >= maxOpenFiles {
		w.close(w.order[0])
	}

	flags := os.O_RDWR
	if isFirst {
		flags |= os.O_CREATE
	}
	f, err := os.OpenFile(filepath.Join(w.store.hidden, name), flags, 0o666)
	if err != nil {
		return nil, err
	}
	w.open[name], w.order = f, append(w.order, name)
	return f, nil
}

// check returns the reason why a whole file must not be stored, or nil. It reads the file if the
// assembler could not compare its hash.
func (w *storeWriter) check(name string, file *File, p *piece) (reason, err error) {
	f, err := w.openPart(name, false) // opening the manifest may have closed it
	if err != nil {
		return nil, w.store.describeError("check", file.Path, err)
	}
	info, err := f.Stat()
	if err != nil {
		return nil, w.store.describeError("check", file.Path, err)
	}
	if info.Size() != file.Size {
		return fmt.Errorf("%d bytes have been received, and the sender read %d", info.Size(), file.Size), nil
	}

	if p.Expected != nil {
		var sum []byte
		if file.Hash, sum, err = hashFile(f, len(p.Expected)); err != nil {
			return nil, w.store.describeError("check", file.Path, err)
		}
		if !bytes.Equal(sum, p.Expected) {
			return fmt.Errorf("its content has the hash %x, and the sender computed %x", sum, p.Expected), nil
		}
	}
	return nil, nil
}

// hashFile returns the SHA-256 hash of a file, and its hash with the given size in bytes: SHA-512,
// or the SHA-256 hash once more.
func hashFile(f *os.File, size int) (sha, sum []byte, err error) {
	shaHash := sha256.New()
	all, sumHash := io.Writer(shaHash), hash.Hash(shaHash)
	if size == sha512.Size {
		sumHash = sha512.New()
		all = io.MultiWriter(shaHash, sumHash)
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return nil, nil, err
	}
	if _, err := io.Copy(all, f); err != nil {
		return nil, nil, err
	}
	return shaHash.Sum(nil), sumHash.Sum(nil), nil
}

// discard lists the hidden file of a version for the next commit, which removes it. Until then the
// flow may resume from an earlier checkpoint that needs the file.
func (w *storeWriter) discard(name string) {
	w.close(name)
	w.close(name + manifestSuffix)
	delete(w.failed, name)
	w.current.discard(name)
}

func (w *storeWriter) close(name string) {
	f := w.open[name]
	if f == nil {
		return
	}
	_ = f.Close() // Persist syncs the file and returns any error of writing
	delete(w.open, name)
	w.order = slices.DeleteFunc(w.order, func(n string) bool { return n == name })
}

// Prepare ends the current transaction. Later pieces belong to the next one, even if they
// continue a file.
func (w *storeWriter) Prepare(uint64) (operator.Prepared, error) {
	t := w.current
	if t.isEmpty() {
		return nil, nil
	}
	w.current = newTransaction(w.store)
	return t, nil
}

// Close closes the open files.
func (w *storeWriter) Close() error {
	for len(w.order) > 0 {
		w.close(w.order[0])
	}
	return nil
}

// partName returns the name of the hidden file of a version. It contains no part of the path, which
// may be long.
func partName(path string, v versionID) string {
	return fmt.Sprintf("%s-%x-%x", hashPath(path), v.Version, v.Content)
}

// isClocked reports whether a hidden file belongs to a version of OpenMSIStream.
func isClocked(name string) bool { return !strings.HasSuffix(name, "-0") }

func hashPath(path string) string {
	sum := sha256.Sum256([]byte(path))
	return hex.EncodeToString(sum[:16])
}
