package volume

import (
	"bytes"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/dgraph-io/badger/v4"
)

// View returns a Disk that reads the same files, and keeps its own changes in memory. So the code that repairs a
// directory after a crash also serves readers, which see the same state as the next run and need no place to write.
func (d Disk) View() Disk {
	d.overlay = &overlay{written: map[string][]byte{}, removed: map[string]bool{}}
	return d
}

// IsView reports whether d is a result of [Disk.View].
func (d Disk) IsView() bool { return d.overlay != nil }

// An overlay has the changes of a view, by their clean paths. A nil overlay has none.
type overlay struct {
	mu      sync.Mutex
	written map[string][]byte
	removed map[string]bool // with all that is below them, unless it has been written since
}

func (o *overlay) write(path string, data []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.written[path] = bytes.Clone(data)
}

func (o *overlay) remove(path string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.removed[path] = true
	below := path + string(filepath.Separator)
	maps.DeleteFunc(o.written, func(p string, _ []byte) bool { return p == path || strings.HasPrefix(p, below) })
}

// read returns the contents of a file that the view has written, or an error for one that it has removed.
func (o *overlay) read(path string) (data []byte, isChanged bool, err error) {
	if o == nil {
		return nil, false, nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if data, ok := o.written[path]; ok {
		return data, true, nil
	}
	for p := path; p != filepath.Dir(p); p = filepath.Dir(p) {
		if o.removed[p] {
			return nil, true, &fs.PathError{Op: "open", Path: path, Err: fs.ErrNotExist}
		}
	}
	return nil, false, nil
}

// list applies the changes to the stored names of a directory.
func (o *overlay) list(dir string, names []string) []string {
	if o == nil {
		return names
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	names = slices.DeleteFunc(names, func(name string) bool { return o.removed[filepath.Join(dir, name)] })
	for path := range o.written {
		if filepath.Dir(path) == filepath.Clean(dir) {
			names = append(names, filepath.Base(path))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// A memoryWriter has the records of a volume that a view has created, by their keys. Such a volume has no files, and is
// never sealed.
type memoryWriter map[string][]byte

func (w memoryWriter) write(recs []Record) error {
	for _, r := range recs {
		w[string(r.Key)] = bytes.Clone(r.Value)
	}
	return nil
}

func (w memoryWriter) get(key, buf []byte) ([]byte, error) {
	value, ok := w[string(key)]
	if !ok {
		return buf, badger.ErrKeyNotFound
	}
	return append(buf, value...), nil
}

func (w memoryWriter) eachKey(f func(key []byte)) error { return eachKeyOf(w, f) }
func (memoryWriter) lengths() logEnds                   { return logEnds{} }
func (memoryWriter) sync() error                        { return nil }
func (memoryWriter) Close() error                       { return nil }

// isInMemory reports whether the volume has a memoryWriter. The caller holds mu.
func (v *Volume) isInMemory() bool { return v.disk.IsView() && !v.sealed }
