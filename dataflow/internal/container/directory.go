package container

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Directory is the store of the files at a path, which may also be a file or a pattern.
type Directory string

func (Directory) Start(context.Context, operator.Site) error { return nil }

func (d Directory) String() string { return fmt.Sprintf("%q", string(d)) }

func (d Directory) Covers(name string) bool { return paths.Covers(string(d), filepath.FromSlash(name)) }

// Reads reports whether the path stands for the files of a sink, which have numbers before their extension.
func (d Directory) Reads(resource string) bool {
	path, err := paths.Resolve(string(d))
	base, ok := strings.CutSuffix(resource, ".parquet")
	return err == nil && ok && paths.Covers(path, base+"-0001-00000001-000.parquet")
}

func (d Directory) List(ctx context.Context) (found Listing, err error) {
	l, err := paths.List(string(d))
	if err = cmp.Or(err, l.Missing); err != nil {
		return found, operator.Permanent(err)
	} else if len(l.Unlisted) > 0 {
		return found, l.Unlisted[0]
	}
	isPattern := paths.IsPattern(string(d))
	found.IsChosen = isPattern || IsPartition(filepath.ToSlash(string(d)))
	var visible []string
	found.ToleratesHudi = true
	seen := map[string]bool{}
	for _, path := range l.Files {
		below, err := filepath.Rel(string(d), path)
		if err != nil || isPattern {
			below = filepath.Base(path)
		}
		if below != "." && IsHidden(filepath.ToSlash(below)) {
			continue
		}
		visible = append(visible, path)
		for dir := filepath.Dir(path); below != "." && !seen[dir]; dir = filepath.Dir(dir) {
			seen[dir] = true
			if err := addLogs(&found, dir); err != nil {
				return found, err
			}
			if !d.hasParentOf(dir) && !IsPartition(filepath.ToSlash(dir)) {
				break
			}
		}
	}
	for _, r := range paths.Each(ctx, visible, inspect) {
		if r.Err != nil {
			return found, r.Err
		}
		found.Files = append(found.Files, r.Value)
	}
	return found, ctx.Err()
}

// hasParentOf reports whether the search for files has passed through the parent of a directory that it has found.
func (d Directory) hasParentOf(dir string) bool {
	top := filepath.Clean(string(d))
	for paths.IsPattern(top) {
		top = filepath.Dir(top)
	}
	return dir != top && paths.Covers(top, dir)
}

// addLogs adds the logs of tables in a directory.
func addLogs(to *Listing, dir string) error {
	for _, name := range LogNames {
		log := filepath.Join(dir, name)
		if info, err := os.Stat(log); errors.Is(err, fs.ErrNotExist) || err == nil && !info.IsDir() {
			continue
		} else if err != nil {
			return err
		}
		from := len(log) - len(name)
		to.AddLog(File{Name: filepath.ToSlash(log) + "/"}, from)
		if name != SparkLog {
			continue
		}
		l, err := paths.List(log)
		if err = errors.Join(append(l.Unlisted, err)...); err != nil {
			return err
		}
		for _, path := range l.Files {
			if f, err := inspect(0, path); err == nil {
				to.AddLog(f, from)
			} else if !paths.HasVanished(path, err) { // Spark deletes batches after it has compacted them
				return err
			}
		}
	}
	return nil
}

func inspect(_ int, path string) (File, error) {
	f, err := os.Open(path)
	if err != nil {
		return File{}, err
	}
	defer f.Close()
	return identify(f)
}

// identify takes the version of a file from its footer, which has the sizes and the bounds of all columns, and from a
// part of its first and last pages. Unlike a time of change, that survives a copy.
func identify(f *os.File) (File, error) {
	const sampleBytes = 16 << 10
	info, err := f.Stat()
	if err != nil {
		return File{}, err
	}
	size, tail := info.Size(), int64(sampleBytes)
	var trailer [8]byte
	if _, err := f.ReadAt(trailer[:], size-8); err == nil && string(trailer[4:]) == "PAR1" {
		tail += int64(binary.LittleEndian.Uint32(trailer[:]))
	}
	sum := crc32.NewIEEE()
	_, err = io.Copy(sum, io.MultiReader(
		io.NewSectionReader(f, 0, sampleBytes), io.NewSectionReader(f, max(0, size-tail), tail)))
	return File{Name: filepath.ToSlash(f.Name()), Version: fmt.Sprintf("%08x", sum.Sum32()), Size: size}, err
}

func (Directory) Open(listed File) (Input, error) {
	f, err := os.Open(filepath.FromSlash(listed.Name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, Unreadable{Err: errors.New("the file was removed after it was listed, or this machine " +
			"does not see it; restore it, or let all machines share the directory")}
	} else if err != nil {
		return nil, err
	}
	now, err := identify(f)
	if err == nil && now != listed {
		err = errChanged
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return openFile{f}, nil
}

var errChanged = Unreadable{Err: errors.New("the file has changed since it was listed; restore it")}

type openFile struct{ *os.File }

func (f openFile) ReadAt(_ context.Context, b []byte, at int64) error {
	_, err := f.File.ReadAt(b, at)
	if err == io.EOF {
		return errChanged
	}
	return err
}
