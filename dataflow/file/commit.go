package file

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A token identifies a file that is durable but not yet visible. The token of a transaction is a
// JSON list of them.
type token struct {
	Dir            string `json:",omitempty"` // directory of Final below the sink's directory, with slashes
	Pending, Final string
	Size           int64
	CRC            uint32 // Castagnoli checksum of the file
}

func (s *sink) parseTokens(b []byte) (tokens []token, err error) {
	if err := json.Unmarshal(b, &tokens); err != nil {
		return nil, fmt.Errorf("commit: token: %w", err)
	}
	for i := range tokens {
		t := &tokens[i]
		t.Pending, t.Final = s.restoreName(".", t.Pending), s.restoreName("", t.Final)
		pending, ok1 := s.parseName(t.Pending)
		final, ok2 := s.parseName(t.Final)
		ok3 := t.Dir == "" || s.partition != nil && isPartitionDir(t.Dir)
		if !ok1 || !ok2 || !ok3 || !pending.isPending || final.isPending || t.Size < 0 {
			tokens = nil
			break
		}
	}

	if len(tokens) == 0 {
		return nil, fmt.Errorf("the checkpoint holds output with other names, formats or directories than "+
			"the sink writes; restore its path and format: %.200q", b)
	}
	return tokens, nil
}

// restoreName returns the name in a token with the bytes of the sink's base. JSON has replaced each
// byte that is not UTF-8, as a conversion to runes does.
func (s *sink) restoreName(prefix, name string) string {
	if rest, ok := strings.CutPrefix(name, prefix+string([]rune(s.base))); ok {
		return prefix + s.base + rest
	}
	return name
}

// CheckToken returns an error unless the files of a transaction belong to the sink and exist.
func (s *sink) CheckToken(b []byte) error {
	if s.stdout != nil {
		return nil
	}
	tokens, err := s.parseTokens(b)
	if err != nil {
		return err
	}

	for _, t := range tokens {
		final := filepath.Join(s.dir, filepath.FromSlash(t.Dir), t.Final)
		_, err := os.Lstat(filepath.Join(s.dir, t.Pending))
		if errors.Is(err, fs.ErrNotExist) {
			_, err = os.Lstat(final)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("the checkpoint holds output in %q, which is not there; put it back, or "+
				"restore the path of the sink", final)
		}
	}

	return nil
}

// Commit makes the files of a transaction visible under their final names.
func (s *sink) Commit(_ context.Context, b []byte) error {
	tokens, err := s.parseTokens(b)
	if err != nil {
		return err
	}
	for _, t := range tokens {
		if err := s.commitFile(t); err != nil {
			return err
		}
	}

	// The new names in other directories must be durable before the old ones are removed, or a crash
	// could lose the file. Names in the sink's directory change with one sync, the last one.
	if err := s.syncPartitions(tokens); err != nil {
		return err
	}
	for _, t := range tokens {
		pending := filepath.Join(s.dir, t.Pending)
		if err := os.Remove(pending); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return s.pathError("commit", pending, err)
		}
	}

	return s.syncDirectory("commit", s.dir)
}

// commitFile gives a file its final name. It does nothing if an earlier commit has done so.
func (s *sink) commitFile(t token) error {
	dir := filepath.Join(s.dir, filepath.FromSlash(t.Dir))
	pending, final := filepath.Join(s.dir, t.Pending), filepath.Join(dir, t.Final)
	there, err := os.Lstat(final)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return s.pathError("commit", final, err)
	}

	written, err := os.Lstat(pending)
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return s.pathError("commit", pending, err)
	case there == nil && written == nil:
		return s.pathError("commit", final, errors.New("the file that the checkpoint contains is "+
			"missing; restore it, or start over with another state directory"))
	case there != nil && written == nil && there.Size() == t.Size:
		return nil // an earlier commit has named it
	case there != nil && (written == nil || !os.SameFile(there, written)):
		return s.pathError("commit", final, errors.New("another file has the name; restore the "+
			"original, or move the file away if it is another flow's"))
	case there == nil:
		if t.Dir != "" {
			if err := os.MkdirAll(dir, 0o777); err != nil {
				return s.pathError("make directory", dir, err)
			}
		}
		return s.linkFinal(t, pending, final)
	}

	return nil // an earlier commit has named it, but not yet removed the old name
}

// linkFinal gives a file its final name, which no other file may have.
func (s *sink) linkFinal(t token, pending, final string) error {
	if err := t.verify(pending); err != nil {
		return s.pathError("commit", pending, err)
	}
	was, err := os.Lstat(pending)
	if err != nil {
		return s.pathError("commit", pending, err)
	}

	err = os.Link(pending, final)
	if err == nil || errors.Is(err, fs.ErrExist) {
		return s.pathError("commit", final, ignoreIfRenamed(err, was, final))
	}
	// Some file systems have no hard links.
	return s.pathError("commit", final, renameFile(pending, final))
}

// renameFile renames a file and replaces another file with that name.
func renameFile(from, to string) error {
	was, err := os.Lstat(from)
	if err != nil {
		return err
	}
	return ignoreIfRenamed(os.Rename(from, to), was, to)
}

// ignoreIfRenamed returns the error of link(2) or rename(2), or nil if the file has the new name.
// If a network file system loses the answer to a call, the kernel repeats the call. The second call
// fails, because the new name exists or the old one does not.
func ignoreIfRenamed(err error, file fs.FileInfo, name string) error {
	if !errors.Is(err, fs.ErrExist) && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if there, e := os.Lstat(name); e == nil && os.SameFile(there, file) {
		return nil
	}
	return err
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// verify reads the file and compares its size and checksum with the token.
func (t token) verify(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()

	sum := crc32.New(castagnoli)
	n, err := io.Copy(sum, f)
	if err == nil && (n != t.Size || sum.Sum32() != t.CRC) {
		err = fmt.Errorf("the file has changed since it was written: %d bytes with checksum %08x, "+
			"want %d with %08x; restore it, or start over with another state directory",
			n, sum.Sum32(), t.Size, t.CRC)
	}
	return err
}

// Recover makes the run the owner of the directory and removes the files of transactions that were
// never committed. The files of later attempts stay.
func (s *sink) Recover(_ context.Context, r operator.Recovery) error {
	if s.stdout != nil {
		return nil
	}
	if err := s.takeOver(r); err != nil {
		return err
	}

	names, err := s.listFiles(s.dir, false)
	if err != nil {
		return err
	}
	removed := false
	for _, n := range names {
		if !n.isPending || r.Generation > 0 && n.generation > r.Generation {
			continue
		}
		if err := os.Remove(n.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return s.pathError("remove", n.path, err)
		}
		removed = true
	}

	if !removed {
		return nil
	}
	return s.syncDirectory("recover", s.dir)
}

// syncPartitions syncs the directories of files in partitions, and those above them up to the
// sink's directory.
func (s *sink) syncPartitions(tokens []token) error {
	synced := map[string]bool{}
	for _, t := range tokens {
		if t.Dir == "" {
			continue
		}
		for dir := t.Dir; !synced[dir]; dir = path.Dir(dir) { // up to ".", which is above itself
			if err := s.syncDirectory("commit", filepath.Join(s.dir, filepath.FromSlash(dir))); err != nil {
				return err
			}
			synced[dir] = true
		}
	}

	return nil
}

// syncDirectory makes the names in a directory durable.
func (s *sink) syncDirectory(what, dir string) error {
	return s.pathError(what, dir, durable.SyncDir(dir))
}
