package volume

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/windows"
)

// systemErrors are the ioErrors of Windows. Without them, a file that a virus scanner holds would count as damaged.
var systemErrors = []syscall.Errno{
	windows.ERROR_ACCESS_DENIED, windows.ERROR_SHARING_VIOLATION, windows.ERROR_LOCK_VIOLATION,
	windows.ERROR_USER_MAPPED_FILE, windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL,
	windows.ERROR_DISK_QUOTA_EXCEEDED, windows.ERROR_WRITE_PROTECT, windows.ERROR_TOO_MANY_OPEN_FILES,
	windows.ERROR_NOT_ENOUGH_MEMORY, windows.ERROR_NO_SYSTEM_RESOURCES, windows.ERROR_NOT_READY, windows.ERROR_CRC,
	windows.ERROR_IO_DEVICE, windows.ERROR_NETNAME_DELETED, windows.ERROR_UNEXP_NET_ERR, windows.ERROR_SEM_TIMEOUT,
}

// openFile opens a file so that it can be replaced and removed meanwhile, as on Unix. [os.Root] allows that, and
// [os.OpenFile] does not.
func openFile(path string, flags int) (*os.File, error) {
	dir, err := os.OpenRoot(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	f, err := dir.OpenFile(filepath.Base(path), flags, 0o600)
	if e, ok := errors.AsType[*os.PathError](err); ok {
		e.Op, e.Path = "open", path
	}
	return f, err
}

// replaceFile renames a file within its directory. Unlike [os.Rename], it replaces a file that openFile has opened. It
// waits about two seconds for other programs, because virus scanners open each new file.
func replaceFile(from, to string) error {
	dir, err := os.OpenRoot(filepath.Dir(to))
	if err != nil {
		return err
	}
	defer dir.Close()
	for pause := time.Millisecond; ; pause *= 2 {
		err := dir.Rename(filepath.Base(from), filepath.Base(to))
		isHeld := errors.Is(err, windows.ERROR_SHARING_VIOLATION) || errors.Is(err, windows.ERROR_ACCESS_DENIED)
		if !isHeld || pause > 2*time.Second {
			return err
		}
		time.Sleep(pause)
	}
}
