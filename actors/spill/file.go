// Package spill (engine only; do not import) lets keyed state use a disk when its memory is used up. Package
// actors/memory decides when that is.
//
// A [File] is the [state.Disk] of one attempt on one host. It is scratch: it has no name, is never synced, and ends
// with the attempt. Checkpoints do not refer to it.
//
//	file, err := spill.Create(spill.Config{Dir: "state", Limit: 10 << 30, Now: clock.Mono})
//	b := state.NewBackend(state.Config{Step: "count", Disk: file, Limit: limit})
package spill

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

const (
	// MinLimit is the lowest limit of a File, in bytes.
	MinLimit = 1 << 20
	// storeReserve is the free space that a state directory needs besides the bytes of its checkpoints.
	storeReserve = 128 << 20
	// checkPages is the growth of a file from one look at the free space to the next.
	checkPages = 1024
)

// Config configures a [File].
type Config struct {
	Dir   string // must exist
	Limit int64  // bytes; at least MinLimit
	// StateDir is the state directory. If it is on the file system of Dir, the file leaves space for the next
	// checkpoints, so that a flow with a full disk can still save its state.
	StateDir string
	Unsaved  func() int64       // bytes that these checkpoints will write; nil for 0
	Now      func() int64       // monotonic time in nanoseconds
	Fault    func(point string) // is called at [env.BeforeSpillWrite] and [env.BeforeSpillRead]; may be nil
}

// A WriteError says that a File cannot be made or takes no more. Its text has the remedy. It is [operator.Permanent]
// unless the device is broken, because a cluster can go on without such a node.
type WriteError struct {
	Dir    string
	Err    error
	Remedy string
}

// Error returns the directory, the cause and the remedy.
func (e *WriteError) Error() string {
	return fmt.Sprintf("spill state to %s: %v; %s", e.Dir, e.Err, e.Remedy)
}

// Unwrap returns the cause.
func (e *WriteError) Unwrap() error { return e.Err }

const spaceRemedy = "free some space there, or choose another disk (-spill-dir)"

// A File stores extents in a file without a name. It implements [state.Disk].
//
// The place of an extent with one run is the number of its first page, so that reading it needs no lock. Other extents
// have negative places.
type File struct {
	cfg       Config
	file      *os.File
	freeBytes func() int64 // of the file system; nil unless the state directory is on it
	ahead     readAhead

	mu        sync.Mutex
	space     space
	scattered map[state.Place][]run
	last      state.Place // of the latest scattered extent
	checked   int64       // pages up to which the file may grow without a look at the free space
}

// Create returns an empty file. Its errors are of type [WriteError].
func Create(cfg Config) (*File, error) {
	f := &File{cfg: cfg, space: newSpace(cfg.Limit / state.PageBytes), scattered: map[state.Place][]run{}}
	var err error
	if f.file, err = createUnnamed(cfg.Dir); err != nil {
		return nil, f.refuse(withoutPath(err), "create the directory and make it writable, or choose another one "+
			"(-spill-dir)")
	}
	if sameFileSystem(cfg.Dir, cfg.StateDir) {
		f.freeBytes = func() int64 { return freeBytes(cfg.Dir) }
	}
	return f, nil
}

// CheckDir returns the error that [Create] would return for a directory.
func CheckDir(dir string) error {
	f, err := Create(Config{Dir: dir})
	if err != nil {
		return err
	}
	return f.Close()
}

func (f *File) refuse(err error, remedy string) error {
	if volume.FailedDevice(err) {
		return &WriteError{f.cfg.Dir, err, "repair the disk, or choose another one (-spill-dir)"}
	}
	return operator.Permanent(&WriteError{f.cfg.Dir, err, remedy})
}

// withoutPath removes the name of a file that no user can find from an error.
func withoutPath(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return e.Err
	}
	return err
}

// Close deletes the file. Later reads and writes fail.
func (f *File) Close() error { return f.file.Close() }

// Bytes returns the size of all extents in whole pages, and that of the file.
func (f *File) Bytes() (used, size int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.space.used * state.PageBytes, f.space.size() * state.PageBytes
}

// Write stores an extent. Its errors are of type [WriteError].
func (f *File) Write(extent []byte) (state.Place, error) {
	p, err := f.allocate(pagesOf(len(extent)))
	if err != nil {
		return 0, err
	}
	if err = env.Try(f.cfg.Fault, env.BeforeSpillWrite); err == nil {
		err = f.each(p, 0, len(extent), func(at int64, from, to int) error { return f.writePages(extent[from:to], at) })
	}
	if err != nil {
		f.Free(p, len(extent))
		return 0, f.refuse(withoutPath(err), spaceRemedy)
	}
	return p, nil
}

func pagesOf(bytes int) int64 { return max(1, (int64(bytes)+state.PageBytes-1)/state.PageBytes) }

// padding has buffers for a run.
var padding = sync.Pool{New: func() any { return new([chunkPages * state.PageBytes]byte) }}

// writePages writes at most a chunk, and fills its last page with zeros. The kernel would first read a page that is
// written in part.
func (f *File) writePages(b []byte, at int64) error {
	if len(b)%state.PageBytes != 0 {
		buf := padding.Get().(*[chunkPages * state.PageBytes]byte)
		defer padding.Put(buf)
		padded := buf[:pagesOf(len(b))*state.PageBytes]
		clear(padded[copy(padded, b):])
		b = padded
	}
	_, err := f.file.WriteAt(b, at)
	return err
}

// allocate returns the place of a new extent.
func (f *File) allocate(pages int64) (state.Place, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.space.used+pages > f.space.limit {
		return 0, f.refuse(fmt.Errorf("the limit of %s is used up", size(f.cfg.Limit)),
			fmt.Sprintf("set a higher limit, such as %s", Example(f.cfg.Limit)))
	}

	var one [1]run
	runs := f.space.allocate(one[:0], pages)
	if err := f.checkFreeSpace(); err != nil {
		f.release(runs)
		return 0, err
	}
	if len(runs) == 1 {
		return state.Place(runs[0].first), nil
	}
	f.last--
	f.scattered[f.last] = append([]run(nil), runs...)
	return f.last, nil
}

// checkFreeSpace returns an error if the file has grown into the space of the next checkpoints. They get twice their
// bytes, because the store also moves older segments, and more records arrive before the flow has stopped.
func (f *File) checkFreeSpace() error {
	if f.freeBytes == nil || f.space.size() <= f.checked {
		return nil
	}
	reserve, next := int64(storeReserve), f.space.size()+checkPages
	if f.cfg.Unsaved != nil {
		reserve += 2 * f.cfg.Unsaved()
	}
	if free := f.freeBytes(); free-(next-f.checked)*state.PageBytes < reserve {
		return f.refuse(fmt.Errorf("the disk has %s left, and checkpoints may need %s", size(free), size(reserve)),
			"free some space there, or move the state directory to a larger disk")
	}
	f.checked = next
	return nil
}

// Free releases an extent of n bytes.
func (f *File) Free(p state.Place, n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if p >= 0 {
		f.release([]run{{int64(p), pagesOf(n)}})
		return
	}
	f.release(f.scattered[p])
	delete(f.scattered, p)
}

func (f *File) release(runs []run) {
	for _, r := range runs {
		f.space.free(r)
	}
	if f.space.shrink() {
		f.checked = min(f.checked, f.space.size())
		_ = f.file.Truncate(f.space.size() * state.PageBytes) // if it fails, the file keeps space that it may use again
	}
}

// Read fills to with the bytes of an extent from an offset.
func (f *File) Read(p state.Place, offset int, to []byte) error {
	err := env.Try(f.cfg.Fault, env.BeforeSpillRead)
	if err == nil {
		began := f.cfg.Now()
		err = f.each(p, offset, len(to), func(at int64, from, end int) error {
			_, err := f.file.ReadAt(to[from:end], at)
			return err
		})
		f.ahead.observe(len(to), f.cfg.Now()-began)
	}
	if err != nil {
		return fmt.Errorf("spill file in %s: %w", f.cfg.Dir, withoutPath(err))
	}
	return nil
}

// WillRead lets the kernel begin to read a part of an extent, unless recent reads have found their pages in its cache.
func (f *File) WillRead(p state.Place, offset, n int) {
	if !f.ahead.isUseful() {
		return
	}
	_ = f.each(p, offset, n, func(at int64, from, to int) error {
		willNeed(f.file, at, int64(to-from))
		return nil
	})
}

// each calls do for the parts of n bytes of an extent, with their position in the file and their range in the n bytes.
func (f *File) each(p state.Place, offset, n int, do func(at int64, from, to int) error) error {
	if p >= 0 {
		return do(int64(p)*state.PageBytes+int64(offset), 0, n)
	}
	f.mu.Lock()
	runs := f.scattered[p]
	f.mu.Unlock()

	done := 0
	for _, r := range runs {
		length := int(r.pages) * state.PageBytes
		if part := min(length-offset, n-done); part > 0 {
			if err := do(r.first*state.PageBytes+int64(offset), done, done+part); err != nil {
				return err
			}
			done += part
		}
		offset = max(0, offset-length)
	}
	if done < n {
		return fmt.Errorf("extent %d has no such bytes", p)
	}
	return nil
}

// Example returns the flag for a limit of at least four times some bytes, such as "-disk 4GiB".
func Example(bytes int64) string {
	gib := int64(1)
	for gib<<28 < bytes && gib < 1<<30 {
		gib *= 2
	}
	return fmt.Sprintf("-disk %dGiB", gib)
}

func size(n int64) string { return humanize.IBytes(uint64(n)) }

// Uncache writes the file to its device and removes it from the page cache, as far as the system allows that. It is for
// measurements.
func (f *File) Uncache() error {
	if err := f.file.Sync(); err != nil {
		return fmt.Errorf("spill file in %s: %w", f.cfg.Dir, withoutPath(err))
	}
	Uncache(f.file)
	return nil
}

// FreeBytes returns the bytes that a process may still write to the file system of a directory, or the most there can
// be if that is unknown.
func FreeBytes(dir string) int64 { return freeBytes(dir) }

const (
	// slowRead is more than a read from the page cache takes, and less than one from a device.
	slowRead = 15 * time.Microsecond
	// announcements is the number of reads that are announced after slow ones.
	announcements = 1 << 14
)

// A readAhead decides whether reads are announced to the kernel. That lets a device read many pages at a time, but adds
// a third to the cost of a page that is cached.
//
// An announced read is fast in both cases, so only the others can tell. Two slow reads in a row start the
// announcements, and they end after a fixed number. One slow read is not enough: its thread may have lost the CPU.
type readAhead struct {
	wasSlow atomic.Bool
	left    atomic.Int64 // announcements
}

// observe records that a read of n bytes has taken some nanoseconds.
func (r *readAhead) observe(n int, took int64) {
	if n > 2*state.PageBytes {
		return
	}
	switch isSlow, wasSlow := took > int64(slowRead), r.wasSlow.Load(); {
	case isSlow != wasSlow:
		r.wasSlow.Store(isSlow)
	case isSlow:
		r.left.Store(announcements)
	}
}

// isUseful reports whether the next read should be announced.
func (r *readAhead) isUseful() bool { return r.left.Load() > 0 && r.left.Add(-1) >= 0 }
