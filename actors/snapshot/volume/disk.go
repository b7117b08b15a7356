package volume

import (
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
)

const (
	// PartSuffix marks a file that is being written.
	PartSuffix = ".part"
	// GoneSuffix marks a directory that is being removed.
	GoneSuffix = ".gone"
)

// Disk accesses the files of a state directory. The zero value is ready to use.
type Disk struct {
	// Fault is for tests. If it is not nil, it is called before every call to the system or to Badger. If it returns an
	// error, the call fails with that error. Any goroutine may call it.
	Fault func(call, path string) error
	// Failed is called with the error of each call that has failed, if it is not nil. Any goroutine may call it.
	Failed func(error)
	// Damaged is called when a volume is quarantined, if it is not nil. It must not call the volume.
	Damaged func(dir string, cause error)
	// Replicas is the set of replicas that receive all changes; nil if there are none.
	Replicas *Replicas

	overlay *overlay // nil unless it is a view
}

// try calls f, unless the point of the call or Fault returns an error.
func (d Disk) try(call, path string, f func() error) (err error) {
	defer func() {
		if err != nil && d.Failed != nil {
			d.Failed(err)
		}
	}()
	if err = pointOf(call).At(path); err == nil && d.Fault != nil {
		err = d.Fault(call, path)
	}
	if err != nil {
		return &os.PathError{Op: call, Path: path, Err: err}
	}
	return f()
}

// ioErrors lists errors with causes outside the file. They say nothing about its contents, and the next attempt may
// succeed.
var ioErrors = []syscall.Errno{
	syscall.EIO, syscall.ENOSPC, syscall.EDQUOT, syscall.EFBIG, syscall.EROFS, syscall.EACCES,
	syscall.EPERM, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, syscall.EINTR, syscall.EAGAIN,
	syscall.EBUSY, syscall.ENXIO, syscall.ENODEV, syscall.ETIMEDOUT, syscall.ESTALE, syscall.ENOLCK,
}

// FailedIO reports whether an error comes from the system instead of the contents of a file. It also looks for the text
// of such errors, because Badger does not wrap them.
func FailedIO(err error) bool { return isAny(err, ioErrors) || isAny(err, systemErrors) }

// deviceErrors lists the errors of a broken device, and of a file system that has shut down or has become read-only.
var deviceErrors = []syscall.Errno{syscall.EIO, syscall.EROFS, syscall.ENXIO, syscall.ENODEV, syscall.ESTALE}

// FailedDevice reports whether an error says that the disk is broken. A disk that is only full is not.
func FailedDevice(err error) bool { return isAny(err, deviceErrors) }

func isAny(err error, numbers []syscall.Errno) bool {
	return err != nil && slices.ContainsFunc(numbers, func(e syscall.Errno) bool {
		return errors.Is(err, e) || strings.Contains(err.Error(), e.Error())
	})
}

// List returns the names in a directory.
func (d Disk) List(dir string) (names []string, err error) {
	err = d.try("list", dir, func() error {
		files, err := os.ReadDir(dir)
		for _, e := range files {
			names = append(names, e.Name())
		}
		return err
	})
	return d.overlay.list(dir, names), err
}

// ReadFile returns the contents of a file.
func (d Disk) ReadFile(path string) ([]byte, error) { return d.readFirst(path, math.MaxInt64) }

// readFirst returns the first n bytes of a file, or all if it is shorter.
func (d Disk) readFirst(path string, n int64) (b []byte, err error) {
	if b, isChanged, err := d.overlay.read(path); isChanged {
		return slices.Clone(b[:min(n, int64(len(b)))]), err
	}
	err = d.withFile(path, os.O_RDONLY, func(f *os.File) error {
		return d.try("read", path, func() error {
			fi, err := f.Stat()
			if err != nil {
				return err
			}
			b = make([]byte, min(n, fi.Size()))
			_, err = io.ReadFull(f, b)
			return err
		})
	})
	return b, err
}

// sizeOf returns the length of a file.
func (d Disk) sizeOf(path string) (int64, error) {
	if b, isChanged, err := d.overlay.read(path); isChanged {
		return int64(len(b)), err
	}
	fi, err := os.Stat(path)
	if err != nil {
		return 0, err
	}
	return fi.Size(), nil
}

func (d Disk) mkdir(path string) error {
	return d.try("mkdir", path, func() error { return os.Mkdir(path, 0o700) })
}

// RemoveAll removes a file or a directory with all its files. It does nothing if the path does not exist.
func (d Disk) RemoveAll(path string) error {
	if d.IsView() {
		d.overlay.remove(path)
		return nil
	}
	if err := d.try("remove", path, func() error { return os.RemoveAll(path) }); err != nil {
		return err
	}
	return d.sendRemoval(path)
}

// RemoveTree removes a directory. A crash leaves the directory either complete or under a name with [GoneSuffix].
//
// Windows renames no directory with an open file, such as one on its way to a replica. A crash may then leave a part of
// a volume, which the next store finds unreadable and removes.
func (d Disk) RemoveTree(dir string) error {
	if d.IsView() {
		return d.RemoveAll(dir)
	}
	Release(dir)
	gone := dir + GoneSuffix
	err := d.try("rename", dir, func() error { return os.Rename(dir, gone) })
	if err != nil && runtime.GOOS == "windows" {
		return d.RemoveAll(dir)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err := d.SyncDir(filepath.Dir(dir)); err != nil {
		return err
	}
	return errors.Join(d.sendRemoval(dir), d.RemoveAll(gone))
}

func (d Disk) truncate(path string, n int64) error {
	return d.try("truncate", path, func() error { return os.Truncate(path, n) })
}

// trim truncates a file to its used length, which frees the space that was reserved beyond.
func (d Disk) trim(path string, used int64) error {
	if size, err := d.sizeOf(path); err != nil || size <= used {
		return err
	}
	return d.truncate(path, used)
}

// reserveStep is how many bytes one call reserves. On some kernels a signal interrupts the call and undoes its work. A
// running CPU profile sends a signal every 10 ms, so a single large call might never succeed.
const reserveStep = 8 << 20

// Reserve allocates disk space for the first n bytes of a file. It creates the file if it does not exist, and extends
// it if it is shorter.
func (d Disk) Reserve(path string, n int64) error {
	return d.withFile(path, os.O_RDWR|os.O_CREATE, func(f *os.File) error {
		for from := int64(0); from < n; {
			size := min(n-from, reserveStep)
			err := d.try("reserve", path, func() error { return reserve(f, from, size) })
			if errors.Is(err, syscall.EINTR) {
				continue
			}
			if err != nil {
				return err
			}
			from += size
		}
		return nil
	})
}

// reserveByWriting allocates disk space for n bytes of a file by writing them: the current bytes, and zeros beyond the
// end. It is for file systems that cannot reserve space.
func reserveByWriting(f *os.File, from, n int64) error {
	buf := make([]byte, 64<<10)
	for end := from + n; from < end; from += int64(len(buf)) {
		clear(buf)
		if _, err := f.ReadAt(buf, from); err != nil && err != io.EOF {
			return err
		}
		if _, err := f.WriteAt(buf[:min(int64(len(buf)), end-from)], from); err != nil {
			return err
		}
	}
	return nil
}

// WriteFile creates or replaces a file in one step: a crash leaves the old contents or the new. The new contents are
// durable on return, the name after [Disk.SyncDir].
func (d Disk) WriteFile(path string, data []byte) (err error) {
	if d.IsView() {
		d.overlay.write(path, data)
		return nil
	}
	part := path + PartSuffix
	err = d.withFile(part, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, func(f *os.File) error {
		return errors.Join(
			d.try("write", part, func() error { _, err := f.Write(data); return err }),
			d.SyncFile(f))
	})
	if err == nil {
		err = d.try("rename", path, func() error { return replaceFile(part, path) })
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(part))
	}
	for _, r := range d.Replicas.list() {
		err = errors.Join(err, d.sendFile(r, path, data, false))
	}
	return err
}

// open opens a file. A view opens none for writing.
func (d Disk) open(path string, flags int) (*os.File, error) {
	if d.IsView() && flags != os.O_RDONLY {
		return nil, &os.PathError{Op: "write", Path: path, Err: errors.New("the state is open only for reading")}
	}
	return openFile(path, flags)
}

// withFile opens a file, calls use, and closes the file.
func (d Disk) withFile(path string, flags int, use func(*os.File) error) error {
	return d.try("open", path, func() error {
		f, err := d.open(path, flags)
		if err != nil {
			return err
		}
		// The file is closed even if Fault makes the call fail.
		return errors.Join(use(f), d.try("close", path, func() error { return nil }), f.Close())
	})
}
