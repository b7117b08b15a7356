//go:build system

package stack

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/platform"
)

// A disk is the directory of one process, and what is durable of it.
//
// The contents of a file are durable as they were at its last sync, and the names of files in a directory as they were
// at the directory's. Directories themselves are durable at once, and so are the names in one that has never been
// synced, as on file systems with a journal.
type disk struct {
	dir   string
	owner string // the identity in its Raft log, "" if that may be new; guarded by the mutex of the judge

	mu       sync.Mutex
	inodes   map[uint64]*inode
	pins     []*os.File // keep the numbers of inodes from being used again
	isFrozen bool       // its process is dead
}

// An inode is what is durable of a file or a directory.
type inode struct {
	contents
	names map[string]*inode // of the files in a directory; nil before its first sync
}

// contents are those of a file. Most of Badger's files are holes.
type contents struct {
	size    int64
	sectors map[int64][]byte // by offset; never changed; all zero if missing
}

const sectorBytes = 512

// The parts of a node's directory whose syncs pass a point. All else survives a power cut as it is.
var (
	diskParts = map[string]*regexp.Regexp{
		"log":     regexp.MustCompile(`^control/control\.db$`),
		"state":   regexp.MustCompile(`^jobs/[^/]+/state-[^/]+/`),
		"replica": regexp.MustCompile(`^copies/`),
	}
	// logHead is the length of bbolt's two meta pages. It syncs all other pages of a transaction before it writes one.
	logHead = int64(2 * os.Getpagesize())
)

func partOf(name string) string {
	for part, pattern := range diskParts {
		if pattern.MatchString(name) {
			return part
		}
	}
	return ""
}

func newDisk(dir string) *disk { return &disk{dir: dir, inodes: map[uint64]*inode{}} }

// freeze makes later syncs count for nothing.
func (d *disk) freeze() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.isFrozen = true
}

// inodeAt returns the inode of a path.
func (d *disk) inodeAt(path string) (*inode, fs.FileInfo, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, nil, err
	}
	number := platform.Inode(info)
	if d.inodes[number] == nil {
		pin, err := os.Open(path)
		if err != nil {
			return nil, nil, err
		}
		d.inodes[number], d.pins = &inode{}, append(d.pins, pin)
	}
	return d.inodes[number], info, nil
}

// hasPin reports whether a file descriptor belongs to the disk itself.
func (d *disk) hasPin(fd int) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.ContainsFunc(d.pins, func(f *os.File) bool { return int(f.Fd()) == fd })
}

// synced makes a file or a directory durable. Other goroutines may remove files meanwhile.
func (d *disk) synced(path string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.isFrozen {
		return nil
	}
	n, info, err := d.inodeAt(path)
	if err == nil && info.IsDir() {
		n.names, err = d.filesIn(path)
	} else if err == nil {
		n.contents, err = readContents(path)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// filesIn returns the inodes of the files in a directory, by name.
func (d *disk) filesIn(dir string) (map[string]*inode, error) {
	entries, err := os.ReadDir(dir)
	names := map[string]*inode{}
	for _, e := range entries {
		if !e.Type().IsRegular() {
			continue
		}
		if n, _, failed := d.inodeAt(filepath.Join(dir, e.Name())); failed == nil {
			names[e.Name()] = n
		} else if !errors.Is(failed, fs.ErrNotExist) {
			return nil, failed
		}
	}
	return names, err
}

// copyTo gives an empty disk what a crash leaves of d. It counts what is lost.
func (d *disk) copyTo(next *disk, c crash, r stream, count func(string)) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	next.owner = d.owner
	err := filepath.WalkDir(d.dir, func(dir string, e fs.DirEntry, err error) error {
		if err != nil || !e.IsDir() {
			return err
		}
		name, _ := filepath.Rel(d.dir, dir)
		return d.copyDir(name, next, c, r, count)
	})
	for _, pin := range d.pins {
		err = errors.Join(err, pin.Close())
	}
	if len(d.pins) == 0 && errors.Is(err, fs.ErrNotExist) { // no process has made the directory
		return nil
	}
	return err
}

// copyDir is copyTo for the files of one directory.
func (d *disk) copyDir(dir string, next *disk, c crash, r stream, count func(string)) error {
	from, to := filepath.Join(d.dir, dir), filepath.Join(next.dir, dir)
	self, _, statErr := d.inodeAt(from)
	present, listErr := d.filesIn(from)
	if err := errors.Join(statErr, listErr, os.MkdirAll(to, 0o700)); err != nil {
		return err
	}
	files := present
	if c.isDark && self.names != nil && partOf(dir+"/") != "" && (!c.tears || r.IntN(2) == 0) {
		if files = self.names; !maps.Equal(files, present) {
			count("disk loses names")
		}
	}

	for _, name := range slices.Sorted(maps.Keys(files)) {
		n, left := files[name], files[name].contents
		if present[name] == n {
			var err error
			if left, err = readContents(filepath.Join(from, name)); err != nil {
				return err
			}
		}
		if part := partOf(filepath.Join(dir, name)); c.isDark && part != "" && !left.equals(n.contents) {
			if c.tears {
				left = n.tear(left, part, r)
				count("disk tears " + part)
			} else {
				left = n.contents
				count("disk loses " + part)
			}
		}
		if c.isDark {
			n.contents = left
		}
		if err := errors.Join(left.write(filepath.Join(to, name)), next.adopt(filepath.Join(to, name), n)); err != nil {
			return err
		}
		if info, err := os.Stat(filepath.Join(from, name)); err == nil { // package crash dates a death by that time
			_ = os.Chtimes(filepath.Join(to, name), info.ModTime(), info.ModTime())
		}
	}
	if c.isDark && self.names != nil {
		self.names = files
	}
	return next.adopt(to, self)
}

// adopt lets a path have an inode of an earlier process: what that has not synced may still be lost.
func (d *disk) adopt(path string, n *inode) error {
	_, info, err := d.inodeAt(path)
	if err == nil {
		d.inodes[platform.Inode(info)] = n
	}
	return err
}

// tear returns a mixture of durable contents and later ones.
func (c contents) tear(later contents, part string, r stream) contents {
	torn := contents{pick(r, []int64{c.size, later.size}), map[int64][]byte{}}
	offsets := slices.Concat(slices.Collect(maps.Keys(c.sectors)), slices.Collect(maps.Keys(later.sectors)))
	slices.Sort(offsets)
	for _, at := range slices.Compact(offsets) {
		sector := pick(r, []contents{c, later}).sectors[at]
		if part == "log" && at < logHead {
			sector = c.sectors[at]
		}
		if sector != nil && at < torn.size {
			torn.sectors[at] = sector
		}
	}
	if part == "log" && c.size == 0 {
		return c
	}
	return torn
}

func (c contents) equals(other contents) bool {
	return c.size == other.size && maps.EqualFunc(c.sectors, other.sectors, bytes.Equal)
}

func readContents(path string) (c contents, err error) {
	f, err := os.Open(path)
	if err != nil {
		return c, err
	}
	defer f.Close()
	if c.size, err = f.Seek(0, io.SeekEnd); err != nil {
		return c, err
	}
	c.sectors = map[int64][]byte{}
	var zeros [sectorBytes]byte
	for end := int64(0); ; {
		at, err := f.Seek(end, platform.SeekData)
		if err == nil {
			end, err = f.Seek(at, platform.SeekHole)
		}
		if errors.Is(err, syscall.ENXIO) { // only a hole follows
			return c, nil
		} else if err != nil {
			return c, err
		}
		b := make([]byte, (end-at+sectorBytes-1)/sectorBytes*sectorBytes)
		if _, err := f.ReadAt(b, at); err != nil && err != io.EOF {
			return c, err
		}
		for sector := range slices.Chunk(b, sectorBytes) {
			if !bytes.Equal(sector, zeros[:]) {
				c.sectors[at] = sector
			}
			at += sectorBytes
		}
	}
}

func (c contents) write(path string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	for at, sector := range c.sectors {
		_, failed := f.WriteAt(sector, at)
		err = errors.Join(err, failed)
	}
	return errors.Join(err, f.Truncate(c.size), f.Close())
}

// head returns the contents up to the last sector that is not zero, and one more.
func (c contents) head() []byte {
	b := make([]byte, slices.Max(slices.AppendSeq([]int64{0}, maps.Keys(c.sectors)))+2*sectorBytes)
	for at, sector := range c.sectors {
		copy(b[at:], sector)
	}
	return b
}

// A spot is a byte of a file.
type spot struct {
	path string
	at   int64
}

// flip changes one bit in a part of a disk. It returns the file, or "" if that part is empty.
func (d *disk) flip(part string, r stream) (string, error) {
	var files [][]spot // the bytes of each that are not zero
	err := filepath.WalkDir(d.dir, func(path string, e fs.DirEntry, err error) error {
		if name, _ := filepath.Rel(d.dir, path); err != nil || e.IsDir() || partOf(name) != part {
			return err
		}
		c, err := readContents(path)
		var spots []spot
		for _, at := range slices.Sorted(maps.Keys(c.sectors)) {
			for i, b := range c.sectors[at] {
				if b != 0 {
					spots = append(spots, spot{path, at + int64(i)})
				}
			}
		}
		if len(spots) > 0 {
			files = append(files, spots)
		}
		return err
	})
	if err != nil || len(files) == 0 {
		return "", err
	}

	if part == "log" {
		d.owner = ""
	}
	s := pick(r, pick(r, files))
	return s.path, d.flipAt(s, r)
}

// flipAt changes one bit of a byte in place, so that a process that has the file open sees it.
func (d *disk) flipAt(s spot, r stream) error {
	f, err := os.OpenFile(s.path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	var b [1]byte
	if _, err = f.ReadAt(b[:], s.at); err == nil {
		b[0] ^= 1 << r.IntN(8)
		_, err = f.WriteAt(b[:], s.at)
	}
	return errors.Join(err, f.Close(), d.synced(s.path))
}

func TestDiskKeepsWhatWasSynced(t *testing.T) {
	t.Parallel()
	const dir = "copies/x"
	d := newDisk(t.TempDir())
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	path := func(name string) string { return filepath.Join(d.dir, dir, name) }
	write := func(name, text string) error { return os.WriteFile(path(name), []byte(text), 0o600) }
	want := func(c crash, files map[string]string) {
		t.Helper()
		next := newDisk(t.TempDir())
		must(d.copyTo(next, c, newStream(1, diskStream), func(string) {}))
		d = next
		entries, err := os.ReadDir(path(""))
		got := map[string]string{}
		for _, e := range entries {
			b, failed := os.ReadFile(path(e.Name()))
			got[e.Name()], err = string(b), errors.Join(err, failed)
		}
		if err != nil || !maps.Equal(got, files) {
			t.Fatalf("after %+v: got %q, %v, want %q", c, got, err, files)
		}
	}

	must(os.MkdirAll(path(""), 0o700), write("changed", "old"), write("replaced", "old"), write("unsynced", "new"))
	must(d.synced(path("changed")), d.synced(path("replaced")), d.synced(path("")))
	must(write("changed", "new"), write("part", "new"), d.synced(path("part")))
	must(os.Rename(path("part"), path("replaced")))
	must(write("unnamed", "new"), d.synced(path("unnamed")))
	want(crash{}, map[string]string{"changed": "new", "replaced": "new", "unsynced": "new", "unnamed": "new"})
	want(crash{isDark: true}, map[string]string{"changed": "old", "replaced": "old", "unsynced": ""})
}
