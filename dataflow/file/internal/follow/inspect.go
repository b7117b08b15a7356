package follow

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

// An inspection is the result of inspecting a file.
type inspection struct {
	piece    split.Piece
	info     os.FileInfo
	reliable bool           // a later change of the file changes its modification time
	text     split.Identity // Size is 0 if unknown
	prefixes prefixHashes
}

// realPath returns the path of a piece without symbolic links.
func realPath(p split.Piece) string {
	if p.RealPath != nil {
		return string(p.RealPath)
	}
	return p.Path
}

// clockTick is more than the time between two changes of a file that can leave the same
// modification time.
const clockTick = 2 * time.Second

// inspect returns the piece that a file is. Its FirstRecord is 0 if the file has no complete
// record. A file that has not changed since the last inspection is not opened. If it has changed,
// its readers wake.
func (f *Files) inspect(
	ctx context.Context, path string, info os.FileInfo, now time.Time,
) (split.Piece, error) {
	last, ok := f.inspected[path]
	unchanged := ok && os.SameFile(last.info, info) && last.info.Size() == info.Size() &&
		last.info.ModTime().Equal(info.ModTime())
	if unchanged && last.reliable {
		return last.piece, nil
	}
	if ok && !unchanged {
		f.cfg.Watch.Wake(realPath(last.piece))
	}

	found, err := f.inspectContent(ctx, path)
	switch {
	case err != nil && paths.HasVanished(path, err):
		delete(f.inspected, path)
		return split.Piece{}, nil
	case err != nil:
		f.registry.noteScarcity(err)
		return split.Piece{}, fmt.Errorf("read %q: %w", path, err)
	}
	found.info, found.reliable = info, now.Sub(info.ModTime()) > clockTick
	f.inspected[path] = found
	f.round.changed[path] = found.text
	return found.piece, nil
}

func (f *Files) inspectContent(ctx context.Context, path string) (found inspection, err error) {
	opened, err := paths.OpenShared(path)
	if err != nil {
		return found, err
	}
	file := text.File{File: opened, Context: ctx}
	defer file.Close()
	if found.info, err = opened.Stat(); err != nil {
		return found, err
	}
	head, err := split.ReadHead(opened)
	if err != nil {
		return found, err
	}

	if isCompressedName(path) && !paths.Covers(f.cfg.Path, path) {
		file.Format, err = text.SniffFile(head)
	} else {
		file.Format, err = f.formatOf(head)
	}
	var in io.ReaderAt = &file
	if err == nil && file.Format == text.PlainFormat {
		in = head
		found.prefixes = hashPrefixes(head.Head)
		found.text, err = split.Identify(head, found.info.Size())
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		found.text, err = split.Identity{}, nil // the file was emptied meanwhile
	}
	if err != nil {
		return found, err
	}

	found.piece = split.Piece{
		Path: path, To: math.MaxInt64, Format: file.Format,
		Created: createdAt(opened), Modified: found.info.ModTime().UnixNano(),
	}
	if found.piece.FirstRecord, _, err = f.cfg.firstRecord(in); err != nil {
		return found, err
	}
	found.piece.Inode, _ = inode(opened, found.info)
	if real, err := f.round.resolve(path); err == nil && real != filepath.Clean(path) {
		found.piece.RealPath = []byte(real)
	}
	return found, nil
}

func (f *Files) formatOf(r io.ReaderAt) (text.Format, error) {
	if f.cfg.Format != text.AnyFormat {
		return f.cfg.Format, nil
	}
	format, err := text.SniffFile(r)
	if format == text.UTF16Format {
		return 0, &text.UnsupportedError{Content: "UTF-16"} // it can only be read from the start
	}
	return format, err
}

// resolve returns a path without symbolic links, as [filepath.EvalSymlinks] does, but resolves each
// directory once in a round.
func (r *round) resolve(path string) (string, error) {
	info, err := os.Lstat(path)
	if err != nil || info.Mode()&os.ModeSymlink != 0 {
		return filepath.EvalSymlinks(path)
	}

	dir, name := filepath.Split(path)
	real, ok := r.dirs[dir]
	if !ok {
		if real, err = filepath.EvalSymlinks(filepath.Clean(dir + ".")); err != nil {
			return "", err
		}
		r.dirs[dir] = real
	}
	return filepath.Join(real, name), nil
}
