package file

import (
	"cmp"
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
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
)

// A token identifies a file that is durable but not yet visible. The token of a transaction is a
// JSON list of them.
type token struct {
	Dir            string `json:",omitempty"` // directory of Final below the sink's directory, with slashes
	Pending, Final string
	Size           int64
	CRC            uint32 // Castagnoli checksum of the file

	// Open is the name of a file that may still grow; see [Roll]. Size and CRC are those of its beginning. Pending is
	// empty then, which makes releases up to 0.5.0 refuse the token.
	Open    string `json:",omitempty"`
	Trailer []byte `json:",omitempty"` // ends the open file if it is compressed
	IsLog   bool   `json:",omitempty"` // the open file has pieces of a format; see [rollPacker]
	Joined  string `json:",omitempty"` // the name of the log that Pending replaces

	Prefix container.Prefix `json:",omitzero"` // the records of a log, as its joined file will begin
}

// noFiles is the token of a transaction that has turned out to be empty.
const noFiles = "none"

func (t token) isOpen() bool { return t.Open != "" }

func (t token) hiddenName() string { return cmp.Or(t.Open, t.Pending) }

func (s *sink) finalPath(t token) string {
	return filepath.Join(s.dir, filepath.FromSlash(t.Dir), t.Final)
}

func (s *sink) parseTokens(b []byte) (tokens []token, err error) {
	if string(b) == noFiles {
		return nil, nil
	}
	if err := json.Unmarshal(b, &tokens); err != nil {
		return nil, fmt.Errorf("commit: token: %w", err)
	}
	for i := range tokens {
		t := &tokens[i]
		t.Pending, t.Final = s.restoreName(".", t.Pending), s.restoreName("", t.Final)
		t.Open, t.Joined = s.restoreName(".", t.Open), s.restoreName(".", t.Joined)
		if !s.canCommit(*t) {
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

// canCommit reports whether a token has names and a format that the sink writes.
func (s *sink) canCommit(t token) bool {
	isName := func(name string, isPending bool) bool {
		n, ok := s.parseName(name)
		return ok && n.isPending == isPending
	}
	return isName(t.hiddenName(), true) && isName(t.Final, false) && (t.Joined == "" || isName(t.Joined, true)) &&
		(t.Dir == "" || s.partition != nil && isPartitionDir(t.Dir)) && t.Size >= 0 && (!t.IsLog || s.format != nil)
}

// restoreName returns the name in a token with the bytes of the sink's base. JSON has replaced each
// byte that is not UTF-8, as a conversion to runes does.
func (s *sink) restoreName(prefix, name string) string {
	if rest, ok := strings.CutPrefix(name, prefix+string([]rune(s.base))); ok {
		return prefix + s.base + rest
	}
	return name
}

// CheckToken returns an error unless the files of a transaction belong to the sink and exist. It does not look for
// open files, which a later token may have finished; see [sink.checkOpen].
func (s *sink) CheckToken(b []byte) error {
	if s.stdout != nil {
		return nil
	}
	tokens, err := s.parseTokens(b)
	if err != nil {
		return err
	}

	for _, t := range tokens {
		if final := s.finalPath(t); !t.isOpen() && isMissing(s.findPending(t.Pending)) && isMissing(final) {
			return fmt.Errorf("the checkpoint holds output in %q, which is not there; put it back, or "+
				"restore the path of the sink", final)
		}
	}

	return nil
}

// Commit makes the finished files of a transaction visible under their final names.
func (s *sink) Commit(ctx context.Context, b []byte) error {
	tokens, err := s.parseTokens(b)
	if err != nil {
		return err
	}
	if err := s.unfinished.update(ctx, tokens); err != nil {
		return err
	}
	tokens = slices.DeleteFunc(tokens, token.isOpen)
	for _, t := range tokens {
		if err := s.commitFile(t); err != nil {
			return err
		}
	}

	// The new names must be durable before the last old ones are removed, or a power cut could lose a file. A second
	// link goes before the sync, because Recover finds it only by the name in the work directory.
	var obsolete []string
	for _, t := range tokens {
		path, legacy := s.findPending(t.Pending), s.legacyPath(t.Pending)
		if path != legacy {
			if err := s.removeFile(legacy); err != nil {
				return err
			}
		}
		obsolete = append(obsolete, path)
		if t.Joined != "" {
			obsolete = append(obsolete, s.pendingPath(t.Joined))
		}
	}
	if err := s.syncFinalNames(tokens); err != nil {
		return err
	}
	for _, path := range obsolete {
		err = errors.Join(err, s.removeFile(path))
	}
	return err
}

var errNameTaken = errors.New("another file has the name; restore the original, or move the file away if it is " +
	"another flow's")

// commitFile gives a file its final name. It does nothing if an earlier commit has done so.
func (s *sink) commitFile(t token) error {
	pending, final := s.findPending(t.Pending), s.finalPath(t)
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
	case there != nil && (written == nil || !os.SameFile(there, written) && t.verify(final) != nil):
		return s.pathError("commit", final, errNameTaken) // not just a copy of the directory without its links
	}

	name, _ := s.parseName(t.Final)
	if err := s.raiseMark(name.number); err != nil {
		return err
	}
	if there != nil {
		return nil // an earlier commit has named it, but not yet removed the old name
	}
	if dir := filepath.Dir(final); t.Dir != "" {
		if err := os.MkdirAll(dir, 0o777); err != nil {
			return s.pathError("make directory", dir, err)
		}
	}
	return s.linkFinal(t, pending, final)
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
	// Some file systems have no hard links. No pending name stays there, so the mark must be durable first.
	if err := s.syncDirectory("commit", s.workDir()); err != nil {
		return err
	}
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
	return t.verifyContent(f)
}

var errChanged = errors.New("the file has changed since it was written")

func (t token) verifyContent(r io.Reader) error {
	sum := crc32.New(castagnoli)
	n, err := io.Copy(sum, r)
	if err == nil && (n != t.Size || sum.Sum32() != t.CRC) {
		err = fmt.Errorf("%w: %d bytes with checksum %08x, "+
			"want %d with %08x; restore it, or start over with another state directory", errChanged,
			n, sum.Sum32(), t.Size, t.CRC)
	}
	return err
}

// syncFinalNames syncs the directories of files, and those above them up to the sink's directory.
func (s *sink) syncFinalNames(tokens []token) error {
	synced := map[string]bool{}
	for _, t := range tokens {
		for dir := path.Clean(t.Dir); !synced[dir]; dir = path.Dir(dir) { // up to ".", which is above itself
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
