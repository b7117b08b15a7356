package history

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	historyv1alpha "github.com/flyball-stream/flyball/proto/history/v1alpha"
)

const (
	// copiesDir is a subdirectory of the store, with a directory ORIGIN-NODE for each copy.
	copiesDir = "copies"
	// maxCopies is the number of copies that a store keeps. It deletes the least recently changed.
	maxCopies = 4
)

var isOrigin = regexp.MustCompile(`^[A-Z2-7]{26,64}$`)

// isSegment reports whether a name is a segment's base name.
func isSegment(name string) bool {
	for of := range streams {
		if _, ok := parseSegment(name, of); ok {
			return true
		}
	}
	return false
}

// UpdateCopy implements [Keeper].
func (s *Store) UpdateCopy(
	ctx context.Context, q *historyv1alpha.UpdateCopyRequest,
) (*historyv1alpha.UpdateCopyResponse, error) {
	names := slices.Clone(q.Removed)
	for _, p := range q.Pieces {
		names = append(names, p.File)
	}
	if !isOrigin.MatchString(q.Origin) || len(slices.DeleteFunc(names, isSegment)) > 0 {
		return nil, fmt.Errorf("%w: it names files that no history has", ErrRequest)
	}
	select {
	case s.copying <- struct{}{}:
		defer func() { <-s.copying }()
	case <-ctx.Done():
		return nil, errStalled
	}

	dir := filepath.Join(s.Dir, copiesDir, q.Origin+"-"+url.PathEscape(q.Node))
	err := s.prepareCopy(dir)
	for _, name := range q.Removed {
		if err == nil {
			err = os.RemoveAll(filepath.Join(dir, name))
		}
	}
	for _, p := range q.Pieces {
		if err == nil {
			err = writePiece(dir, p)
		}
	}
	a := &historyv1alpha.UpdateCopyResponse{}
	if err == nil && q.List {
		a.Files, err = listFiles(dir)
	}
	for _, f := range a.Files {
		f.Tail = tailOf(filepath.Join(dir, f.Name), f.Size)
	}
	return a, err
}

// prepareCopy makes the directory of a copy, if the store may write. A new copy may replace the oldest one.
func (s *Store) prepareCopy(dir string) error {
	s.mu.Lock()
	isClosed := s.closed || s.Dir == ""
	s.mu.Unlock()
	if isClosed {
		return errors.New("the history is closed")
	}
	if err := errors.Join(s.repair(), s.checkDisk()); err != nil {
		return err
	}
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	all := s.Copies()
	for _, c := range all[min(len(all), maxCopies-1):] {
		if err := os.RemoveAll(c.dir); err != nil {
			return err
		}
	}
	if err := s.makeDir(); err != nil {
		return err
	}
	return os.MkdirAll(dir, 0o777)
}

func writePiece(dir string, p *historyv1alpha.Piece) error {
	f, err := os.OpenFile(filepath.Join(dir, p.File), os.O_WRONLY|os.O_CREATE, 0o666)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	switch {
	case err != nil:
	case info.Size() < p.Offset:
		err = fmt.Errorf("the copy of %s has %d bytes, want %d", p.File, info.Size(), p.Offset)
	case info.Size() > p.Offset:
		err = f.Truncate(p.Offset)
	}
	if err == nil {
		_, err = f.WriteAt(p.Data, p.Offset)
	}
	return errors.Join(err, f.Close())
}

// A Copy mirrors one history directory of another node.
type Copy struct {
	Node, Origin string

	dir     string
	changed time.Time
}

// Open returns a store that reads the copy.
func (c Copy) Open() *Store { return Open(Config{Dir: c.dir, Node: c.Node, ReadOnly: true}) }

// Copies returns the copies that the store keeps, the latest first. It skips unreadable ones.
func (s *Store) Copies() (all []Copy) {
	if s.Dir == "" {
		return nil
	}
	dirs, _ := os.ReadDir(filepath.Join(s.Dir, copiesDir))
	for _, d := range dirs {
		origin, escaped, _ := strings.Cut(d.Name(), "-")
		node, invalid := url.PathUnescape(escaped)
		if info, err := d.Info(); err == nil && invalid == nil && isOrigin.MatchString(origin) {
			all = append(all, Copy{node, origin, filepath.Join(s.Dir, copiesDir, d.Name()), info.ModTime()})
		}
	}
	slices.SortFunc(all, func(a, b Copy) int { return b.changed.Compare(a.changed) })
	return all
}
