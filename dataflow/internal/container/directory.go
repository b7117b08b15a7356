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

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Directory is the store of the files at a path, which may also be a file or a pattern.
type Directory struct {
	Path      string
	Extension string
	IsText    bool // sinks do not escape underscores for the format; see [PlainDir]
}

var _ interface {
	operator.ResourceReader
	operator.Starter
} = Directory{}

// DirectorySource returns the source of a package for the files at a path.
func DirectorySource(g *dataflow.Graph, name, path, pkg string, f *Format) *Source {
	if path == "" || path == "-" {
		g.Fail(name, fmt.Errorf("%q is not a path of %s files; give a file, a directory or a pattern", path,
			f.Extension))
	}
	return &Source{Store: Directory{g.Path(path), f.Extension, !f.IsBinary}, Format: f, Package: pkg}
}

// Start does nothing.
func (Directory) Start(context.Context, operator.Site) error { return nil }

// String returns the path in quotes.
func (d Directory) String() string { return fmt.Sprintf("%q", d.Path) }

// Covers reports whether the path stands for a file.
func (d Directory) Covers(name string) bool { return paths.Covers(d.Path, filepath.FromSlash(name)) }

// Reads reports whether the path stands for the files of a sink in the same format.
func (d Directory) Reads(resource string) bool {
	return strings.HasSuffix(resource, d.Extension) && paths.CoversOutput(d.Path, resource)
}

// List returns the files that are not hidden.
func (d Directory) List(ctx context.Context) (found Listing, err error) {
	l, err := paths.List(d.Path)
	if err = cmp.Or(err, l.Missing); err != nil {
		return found, operator.Permanent(err)
	} else if len(l.Unlisted) > 0 {
		return found, l.Unlisted[0]
	}
	found.IsChosen = paths.IsPattern(d.Path) || IsPartition(filepath.ToSlash(d.Path))
	var visible []string
	found.ToleratesHudi = true
	seen := map[string]bool{}
	for _, path := range l.Files {
		if from, ok := d.hides(path); ok {
			found.addHidden(filepath.ToSlash(path), from)
			continue
		}
		visible = append(visible, path)
		for dir := filepath.Dir(path); path != d.Path && !seen[dir]; dir = filepath.Dir(dir) {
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

// hides reports whether a listed file is left out, and returns the offset of the element that hides it.
func (d Directory) hides(file string) (from int, ok bool) {
	for at, name := range paths.Discovered(d.Path, file) {
		if isLast := at+len(name) == len(file); isHiddenName(name) || isLast && IsHidden(name) {
			return at, !d.IsText || !paths.IsOutput(filepath.ToSlash(file[at:]))
		}
	}
	return 0, false
}

// hasParentOf reports whether the search for files has passed through the parent of a directory that it has found.
func (d Directory) hasParentOf(dir string) bool {
	top := filepath.Clean(d.Path)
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

// identify takes the version of a file from its first and last bytes. Those of Parquet include the footer, which has
// the sizes and the bounds of all columns. Unlike a time of change, that survives a copy.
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

// Open opens a file, unless it has changed.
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
