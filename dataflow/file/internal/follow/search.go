package follow

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// paths returns the paths at which the file may be.
func (t *Tail) paths() []string { return possiblePaths(t.piece, t.registry.entry(t.id).paths) }

// possiblePaths returns the paths of a piece together with those at which a listing found it last.
func possiblePaths(p split.Piece, listed []string) []string {
	paths := append(slices.Clone(listed), p.Path)
	if p.RealPath != nil {
		paths = append(paths, string(p.RealPath))
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

func (t *Tail) find() (*os.File, error) { return t.registry.open(t.piece, t.paths()) }

// open opens the file of a piece at one of its paths or, if it was renamed, at another path in the
// same directories. It returns nil if the file is not there.
func (r *registry) open(p split.Piece, paths []string) (*os.File, error) {
	for _, path := range paths {
		if f, err := openPiece(path, p); f != nil || err != nil {
			return f, err
		}
	}
	for _, dir := range r.dirs.ofAll(paths) {
		for _, read := range []func() contents{dir.latest, dir.read} {
			if f, err := read().open(p); f != nil || err != nil {
				return f, err
			}
		}
	}
	return nil, nil
}

// openPiece opens the file at path if it is the file of the piece. Otherwise it returns nil.
func openPiece(path string, p split.Piece) (f *os.File, err error) {
	info, err := os.Stat(path)
	if err == nil {
		if number := inodeAt(path, info); number != p.Inode && number != 0 || !info.Mode().IsRegular() {
			return nil, nil
		}
		f, err = paths.OpenShared(path)
	}
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if info, err = f.Stat(); err == nil {
		// Another file may have replaced the one that os.Stat saw.
		if number, _ := inode(f, info); number == p.Inode && (p.Created == 0 || createdAt(f) == p.Created) {
			return f, nil
		}
	}
	return nil, errors.Join(err, f.Close())
}

// search looks for the text elsewhere: in a copy that was made before the file was emptied, as by
// logrotate's copytruncate, in a file that was compressed after it was renamed, or in one that was
// restored from a backup.
func (t *Tail) search(ctx context.Context) error {
	c, err := t.findCopy(ctx)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		return t.retry(err)
	case c.file.File == nil && c.otherPiece == "":
		return t.giveUp()
	case c.file.File == nil:
		t.registry.report(fmt.Errorf("follow %q: the path also matches %q, which looks like a copy of "+
			"it, so lines are read twice; use a path that does not match copies", t.piece.Path, c.otherPiece))
		t.size, t.phase = t.pos, restarting
		return nil
	}
	t.continueIn(c.file, c.sample)
	return nil
}

// giveUp ends an input that has no copy. If not all of it was read, it waits for a copy until the
// quiet period has passed, and then returns ErrLost.
func (t *Tail) giveUp() error {
	cause := "the file was removed"
	if t.file != nil {
		cause = "the file was emptied or written over"
	}
	if t.size <= t.pos && t.pos > 0 {
		t.registry.report(fmt.Errorf("follow %q: %s; everything up to byte %d, its end at the "+
			"last check, was read", t.piece.Path, cause, t.pos))
		t.phase = restarting
		return nil
	}
	if t.notifier.Now().Sub(t.missingSince) < t.cfg.Settle {
		return ErrSilent
	}

	lost := "its first record was not read"
	if t.pos > 0 {
		lost = fmt.Sprintf("%d bytes after byte %d were not read", t.size-t.pos, t.pos)
	}
	t.size, t.phase = t.pos, restarting
	return fmt.Errorf("%w: %s, its directory has no copy of it, and %s; put the copy back, or continue without it "+
		"by "+remedy.Say("dataflow.OnError"), ErrLost, cause, lost)
}

// readCopy reads the unread text of a copy.
func (t *Tail) readCopy(ctx context.Context, p []byte) (int, error) {
	t.copy.Context = ctx
	n, err := t.copy.ReadAt(p, t.pos)
	if n > 0 {
		t.advance(p[:n])
		return n, nil
	}
	if err == nil || ctx.Err() != nil {
		return 0, ctx.Err()
	}

	closed := t.copy.Close()
	t.copy = text.File{}
	switch {
	case errors.Is(err, io.EOF) && t.size > t.pos:
		t.registry.report(fmt.Errorf("follow %q: its copy ends at byte %d, before the end of what was "+
			"written, byte %d", t.piece.Path, t.pos, t.size))
		t.phase = restarting
	case errors.Is(err, io.EOF):
		t.phase = restarting
	case t.notifier.Now().Sub(t.missingSince) < t.cfg.Settle: // a program may still be writing the copy
		t.phase = searching
		return 0, ErrSilent
	default:
		return 0, err
	}
	return 0, closed
}

// A candidate is a file that has the text of a piece up to a position.
type candidate struct {
	file       text.File
	sample     sample
	size       int64
	otherPiece string // path of a file that has the text, but is a piece itself; file is then empty
}

// findCopy returns the best copy of the text: a plain one if there is one, and the longest of
// these.
func (t *Tail) findCopy(ctx context.Context) (best candidate, err error) {
	paths, err := t.similarPaths()
	if err != nil {
		return best, err
	}
	for _, path := range paths {
		c, err := t.openCandidate(ctx, path)
		switch {
		case err != nil:
			return candidate{}, errors.Join(err, best.close())
		case c.otherPiece != "":
			best.otherPiece = c.otherPiece
		case c.file.File != nil && c.isBetterThan(best):
			best.close()
			c.otherPiece = best.otherPiece
			best = c
		case c.file.File != nil:
			c.close()
		}
	}
	return best, nil
}

// similarPaths returns the files in the directories of the piece whose names begin like one of its
// own, up to the extension.
func (t *Tail) similarPaths() (all []string, err error) {
	own := t.paths()
	for _, dir := range t.registry.dirs.ofAll(own) {
		c := dir.read()
		if c.err != nil {
			return nil, c.err
		}
		for _, path := range own {
			name := filepath.Base(path)
			stem := strings.TrimSuffix(name, filepath.Ext(name))
			first, _ := slices.BinarySearch(c.names, stem)
			for _, name := range c.names[first:] {
				if !strings.HasPrefix(name, stem) {
					break
				}
				all = append(all, dir.path+name)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

func (c candidate) isBetterThan(best candidate) bool {
	if best.file.File == nil {
		return true
	}
	isPlain, wasPlain := c.file.Format == text.PlainFormat, best.file.Format == text.PlainFormat
	return isPlain && !wasPlain || isPlain == wasPlain && c.size > best.size
}

func (c candidate) close() error {
	if c.file.File != nil {
		return c.file.Close()
	}
	return nil
}

// openCandidate opens the file at path if it has the text up to the position. A file that cannot be
// read is not a candidate; it returns an error only if no descriptor is free or ctx has ended.
func (t *Tail) openCandidate(ctx context.Context, path string) (c candidate, err error) {
	f, err := paths.OpenShared(path)
	if isScarcity(err) {
		return c, err
	} else if err != nil {
		return c, nil
	}
	info, err := f.Stat()
	if err == nil && t.file != nil {
		if own, ownErr := t.file.Stat(); ownErr != nil || os.SameFile(own, info) {
			return c, errors.Join(ownErr, f.Close())
		}
	}
	if err != nil {
		return c, errors.Join(err, f.Close())
	}

	c = candidate{file: text.File{File: f, Context: ctx}, size: info.Size()}
	var ok bool
	if c.file.Format, err = text.SniffFile(f); err == nil {
		c.sample, ok, err = t.match(&c.file)
	}
	if ctx.Err() != nil {
		return candidate{}, errors.Join(ctx.Err(), c.close())
	}
	if !ok || err != nil {
		return candidate{}, c.close()
	}

	number, _ := inode(f, info)
	id, _ := t.registry.idOf(split.Piece{Inode: number, Created: createdAt(f), FirstRecord: t.piece.FirstRecord})
	if !t.registry.claimCopy(id, t.id) {
		return candidate{otherPiece: path}, c.close()
	}
	return c, nil
}
