package follow

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
)

// directories reads directories for the listing and the readers of a source. When all logs of a
// directory are rotated, many readers look for their files at the same time. They share one reading
// of the directory.
type directories struct {
	mu     sync.Mutex
	byPath map[string]*directory // with a separator at the end
}

type directory struct {
	path    string     // with a separator at the end
	reading sync.Mutex // held while the directory is read
	mu      sync.Mutex // protects the fields below
	started int        // number of readings that have started
	last    contents   // from the latest reading
}

// contents are the regular files in a directory.
type contents struct {
	reading int      // number of the reading
	names   []string // sorted
	err     error    // set if the directory cannot be read
	empty   bool     // there is no entry of any kind, or no directory
	// byInode returns the paths of the files by the numbers of their inodes. It is nil in a zero
	// contents.
	byInode func() map[uint64][]string
}

// of returns the directory that contains path.
func (d *directories) of(path string) *directory {
	dir, _ := filepath.Split(path)
	d.mu.Lock()
	defer d.mu.Unlock()

	if d.byPath[dir] == nil {
		d.byPath[dir] = &directory{path: dir}
	}
	return d.byPath[dir]
}

// ofAll returns the directories that contain paths, each once.
func (d *directories) ofAll(paths []string) (all []*directory) {
	seen := map[*directory]bool{}
	for _, path := range paths {
		if dir := d.of(path); !seen[dir] {
			seen[dir] = true
			all = append(all, dir)
		}
	}
	return all
}

// clear frees the contents of all directories.
func (d *directories) clear() {
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.byPath)
}

// latest returns the contents from the latest reading. They may be out of date, or empty.
func (d *directory) latest() contents {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.last.err != nil {
		return contents{reading: d.last.reading}
	}
	return d.last
}

// read returns contents from a reading that started after the call.
func (d *directory) read() contents {
	d.mu.Lock()
	want := d.started + 1
	d.mu.Unlock()

	d.reading.Lock()
	defer d.reading.Unlock()
	d.mu.Lock()
	if d.last.reading >= want { // another caller has read the directory meanwhile
		defer d.mu.Unlock()
		return d.last
	}
	d.started++
	now := contents{reading: d.started}
	d.mu.Unlock()

	now.read(d.path)

	d.mu.Lock()
	defer d.mu.Unlock()
	d.last = now
	return now
}

func (c *contents) read(dir string) {
	entries, err := os.ReadDir(filepath.Clean(dir + "."))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.err = err
	}
	c.empty = len(entries) == 0
	for _, e := range entries {
		if e.Type().IsRegular() {
			c.names = append(c.names, e.Name())
		}
	}

	c.byInode = sync.OnceValue(func() map[uint64][]string {
		all := make(map[uint64][]string, len(c.names))
		for _, e := range entries {
			if !e.Type().IsRegular() {
				continue
			}
			if info, err := e.Info(); err == nil {
				number := inodeAt(dir+e.Name(), info)
				all[number] = append(all[number], dir+e.Name())
			}
		}
		return all
	})
}

// open opens the file of a piece if it is in the directory. Otherwise it returns nil.
func (c contents) open(p split.Piece) (*os.File, error) {
	if c.err != nil || c.byInode == nil {
		return nil, c.err
	}
	for _, path := range c.byInode()[p.Inode] {
		if f, err := openPiece(path, p); f != nil || err != nil {
			return f, err
		}
	}
	return nil, nil
}

// inode returns the number of the directory's inode, or 0 if that is unknown.
func (d *directory) inode() (number uint64) {
	if info, err := os.Stat(d.path + "."); err == nil {
		number = inodeAt(d.path+".", info)
	}
	return number
}

// isEmptied reports whether the latest reading has found nothing in the very directory that had a piece. A mount point
// without its file system has another inode.
func (d *directory) isEmptied(p split.Piece) bool {
	return d.latest().empty && p.DirInode != 0 && d.inode() == p.DirInode
}

// isComplete reads the directory and reports whether a file that is not in it was removed. An empty
// directory may be a mount point without its file system. If the directory itself was removed, the
// one above it decides, up to root.
func (d *directory) isComplete(root string) bool {
	if c := d.read(); c.err != nil || !c.empty {
		return c.err == nil
	}

	dir := filepath.Clean(d.path + ".")
	for {
		entries, err := os.ReadDir(dir)
		if err == nil || !errors.Is(err, fs.ErrNotExist) || dir == root || dir == filepath.Dir(dir) {
			return len(entries) > 0
		}
		dir = filepath.Dir(dir)
	}
}
