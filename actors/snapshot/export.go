package snapshot

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/durable"
)

// exported is the first record of an archive. An archive consists of the length of this record as 8 bytes, big-endian,
// the record, and the segments in the order of the manifest. The type is stored, so its fields keep their names.
type exported struct {
	Identity Identity
	Manifest plain
}

// Export writes a checkpoint with all its state as an archive. [Import] makes a state directory of it, in which a flow
// resumes as it would from this store. Only one of the two flows may go on, because both would write the same output.
func (s *Store) Export(ctx context.Context, id uint64, to io.Writer) (err error) {
	defer wrap(&err, "export checkpoint %d", id)
	m, err := s.Load(id)
	if err != nil {
		return err
	}
	for r := range m.Refs() { // check all before anything is written
		if r.Store != s.ID() {
			return fmt.Errorf("a part of the state of step %q is in the state directory %s, on another host",
				r.Step, r.Store)
		}
	}

	var b []byte
	return WriteArchive(ctx, to, s.ID(), m, func(r Ref) (_ []byte, err error) {
		b, err = s.Read(r, b[:0])
		return b, err
	})
}

// WriteArchive writes the archive of a checkpoint whose segments may be in several stores. It calls read for each, in
// the order of the manifest. The directory that [Import] makes of the archive has the identity state.
func WriteArchive(ctx context.Context, to io.Writer, state string, m *Manifest, read func(Ref) ([]byte, error)) error {
	first := exported{Identity{m.Flow, state}, plain(*m)}
	first.Manifest.Log, first.Manifest.Past = nil, Past{}
	b, err := EncodeRecord(&first)
	if err == nil {
		_, err = to.Write(append(binary.BigEndian.AppendUint64(nil, uint64(len(b))), b...))
	}
	for r := range m.Refs() {
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		if b, err = read(*r); err == nil {
			_, err = to.Write(b)
		}
	}
	return err
}

// Import makes the state directory cfg.Dir from an archive that [Store.Export] has written, and returns its checkpoint.
// The directory must be empty or not exist. After an error it is unchanged.
func Import(ctx context.Context, cfg Config, from io.Reader) (m *Manifest, err error) {
	defer wrap(&err, "import a checkpoint into %s", cfg.Dir)
	files, _ := os.ReadDir(cfg.Dir) // it need not exist
	for _, f := range files {
		if f.Name() != "lost+found" {
			return nil, fmt.Errorf("it holds %s; name a new directory", f.Name())
		}
	}
	first, err := readExported(from)
	if err != nil {
		return nil, fmt.Errorf("want an archive that checkpoints export has written: %w", err)
	}

	// The state is gathered in a temporary directory next to the final one, which gets its name in one step. An
	// existing directory may be a mount point or the only writable place, so there it is gathered inside.
	dir := filepath.Clean(cfg.Dir)
	parent, move := filepath.Dir(dir), durable.Rename
	if _, err := os.Stat(dir); err == nil {
		parent, move = dir, moveFiles
	}
	if err := os.MkdirAll(parent, 0o700); err != nil {
		return nil, err
	}
	cfg.Dir, err = os.MkdirTemp(parent, filepath.Base(dir)+"-*"+volume.PartSuffix)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(cfg.Dir)) }()

	cfg.Flow = first.Identity.Flow
	if err := writeRecord(cfg.disk, filepath.Join(cfg.Dir, identityName), &first.Identity); err != nil {
		return nil, err
	}
	s, err := Open(cfg)
	if err != nil {
		return nil, err
	}
	m = (*Manifest)(&first.Manifest)
	g, err := s.Begin(ctx, m.Generation)
	if err == nil {
		err = s.Fetch(ctx, g, m, m.Stores(), func(r Ref) ([]byte, error) { return readBytes(from, uint64(r.Bytes)) })
	}
	if err = errors.Join(err, s.Close()); err != nil {
		return nil, err
	}
	return m, move(cfg.Dir, dir)
}

// moveFiles moves the files of a closed state directory to an empty one. The identity goes last, so that [Open] refuses
// the directory after a crash.
func moveFiles(from, to string) (err error) {
	names, err := volume.Disk{}.List(from)
	if err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name == identityName || name == lockName })
	names = append(names, identityName)
	for i, name := range names {
		if err := durable.Rename(filepath.Join(from, name), filepath.Join(to, name)); err != nil {
			for _, moved := range slices.Backward(names[:i+1]) {
				err = errors.Join(err, os.RemoveAll(filepath.Join(to, moved)))
			}
			return err
		}
	}
	return nil
}

// readExported reads the first record of an archive.
func readExported(from io.Reader) (first exported, err error) {
	b, err := readBytes(from, 8)
	if err == nil {
		b, err = readBytes(from, binary.BigEndian.Uint64(b))
	}
	if err == nil {
		err = DecodeRecord(b, &first)
	}
	return first, err
}

// readBytes reads the next n bytes of an archive. It refuses more than MaxSegmentBytes, which no valid archive has in
// one piece, and allocates no more memory than the archive has bytes.
func readBytes(from io.Reader, n uint64) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(from, int64(min(n, MaxSegmentBytes))))
	if err == nil && uint64(len(b)) < n {
		err = io.ErrUnexpectedEOF
	}
	return b, err
}
