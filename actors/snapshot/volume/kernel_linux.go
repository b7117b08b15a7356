package volume

import (
	"os"
	"path/filepath"
	"syscall"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"github.com/flyball-stream/flyball/dataflow/durable"
)

// A mapping lists the address ranges at which this process has mapped a file.
type mapping []*procfs.ProcMap

// mappingOf returns the mapping of a file. It returns an empty one if /proc cannot be read. Then release does nothing,
// which costs memory and time but breaks nothing.
func mappingOf(file string) (found mapping) {
	path, err := filepath.Abs(file)
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	if err != nil {
		return nil
	}

	self, err := procfs.Self()
	if err != nil {
		return nil
	}
	maps, _ := self.ProcMaps()
	for _, m := range maps {
		// Only pages of a shared mapping may be released: a private mapping has the only copy of its changes.
		if m.Pathname == path && m.Perms.Shared {
			found = append(found, m)
		}
	}
	return found
}

// release removes the pages of the file from the page tables of the process. The pages stay in the page cache, with
// all changes that are not on the disk yet.
//
// Badger reads and writes the value log through a memory mapping. Without release, all pages that it has touched count
// as memory of the process. They also make its msync slow: the kernel write-protects each changed page separately, and
// interrupts every CPU for each.
//
// The file must still be mapped at these addresses. If the process has mapped other memory there since, release would
// zero it.
func (m mapping) release() {
	for _, part := range m {
		_, _, _ = syscall.Syscall(syscall.SYS_MADVISE,
			part.StartAddr, part.EndAddr-part.StartAddr, syscall.MADV_DONTNEED)
	}
}

// dropCached removes the first n bytes of a file from the page cache. Pages that are mapped, or not on the disk yet,
// stay.
func dropCached(file string, n int64) {
	f, err := os.Open(file)
	if err != nil {
		return
	}
	_ = unix.Fadvise(int(f.Fd()), 0, n, unix.FADV_DONTNEED)
	_ = f.Close()
}

// reserve allocates disk space for n bytes of a file. Badger writes through a memory mapping, and the kernel ends a
// process with SIGBUS if there is no space for a page that it writes.
func reserve(f *os.File, from, n int64) error {
	err := syscall.Fallocate(int(f.Fd()), 0, from, n)
	if durable.IsUnsupported(err) || err == syscall.EPERM { // the answer of a seccomp filter
		return reserveByWriting(f, from, n)
	}
	if err != nil {
		return &os.PathError{Op: "reserve space for", Path: f.Name(), Err: err}
	}
	return nil
}
