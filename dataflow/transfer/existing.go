package transfer

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"unicode"

	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// checkExisting is called before a file is stored at a path that the sink has not written. It returns
// a reason not to store it if another file with a different content is there.
func (s *store) checkExisting(file File) (reason, err error) {
	at := s.pathOf(file.Path)
	isSame, err := hasContent(at, file)
	switch {
	case isSame || errors.Is(err, os.ErrNotExist):
		return nil, nil
	case err == nil:
		return fmt.Errorf("another file is already at %q; move it away, or let the sink replace it with the %s",
			at, remedy.Say(remedy.Replace)), nil
	case reasonFor(err) != nil:
		return reasonFor(err), nil
	}
	return nil, s.describeError("compare", file.Path, err)
}

// hasContent reports whether the file at a path has the size and the hash of a record.
func hasContent(path string, file File) (bool, error) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || info.Size() != file.Size {
		return false, err
	}
	f, err := os.Open(path)
	if err != nil {
		return false, err
	}
	defer f.Close()
	sum, _, err := hashFile(f, sha256.Size)
	return err == nil && bytes.Equal(sum, file.Hash), err
}

// reasonFor returns the reason to refuse a file after an error, or nil if the error is not about
// that file's path.
func reasonFor(err error) error {
	switch {
	case isInTheWay(err):
		return fmt.Errorf("%w; a file and a directory have the same name: remove the older one, or let the sink "+
			"rename it with the %s", err, remedy.Say(remedy.Replace))
	case errors.Is(err, os.ErrPermission):
		return fmt.Errorf("%w; let the process read and write there", err)
	case isBadPath(err):
		return fmt.Errorf("%w; make the directory take the file, or rename the file at the sender", err)
	}
	return nil
}

// moveAside renames a directory at the path of a file, or a file at the path of one of its
// directories. It reports whether it has.
func (s *store) moveAside(f File) bool {
	for p := f.Path; p != "."; p = path.Dir(p) {
		at := s.pathOf(p)
		info, err := os.Lstat(at)
		if err != nil || !(p == f.Path && info.IsDir() || p != f.Path && info.Mode().IsRegular()) {
			continue
		}
		aside := fmt.Sprintf("%s.before-%d", at, f.Version)
		if exists(aside) || durable.Rename(at, aside) != nil {
			return false
		}
		s.site.Log.Warn("renamed what was in the way of a file", "file", f.Path, "from", at, "to", aside)
		return true
	}
	return false
}

// spellings has the names in directories of volumes that ignore case, during one commit. The keys
// are a directory and a name in upper case.
type spellings map[string]map[string]string

// check returns a reason not to store a file if its path leads to a file whose name differs in case.
func (known spellings) check(at string) error {
	dir, name := filepath.Split(at)
	info, err := os.Lstat(at)
	if err != nil {
		return nil
	}
	// Only volumes that ignore case have the file under both names, so others need no listing.
	if other, err := os.Lstat(dir + swapCase(name)); err != nil || swapCase(name) == name || !os.SameFile(info, other) {
		return nil
	}
	if known[dir] == nil {
		known[dir] = map[string]string{}
		entries, _ := os.ReadDir(dir) // without permission to list it, the file counts as the same
		for _, e := range entries {
			known.add(dir + e.Name())
		}
	}
	if stored, ok := known[dir][strings.ToUpper(name)]; ok && stored != name {
		return fmt.Errorf("%q is there already, and the volume does not distinguish it from %q; rename one of the "+
			"files at the sender", dir+stored, name)
	}
	return nil
}

// add adds a file to its directory, if that has been listed.
func (known spellings) add(at string) {
	if dir, name := filepath.Split(at); known[dir] != nil {
		known[dir][strings.ToUpper(name)] = name
	}
}

func swapCase(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsUpper(r) {
			return unicode.ToLower(r)
		}
		return unicode.ToUpper(r)
	}, name)
}
