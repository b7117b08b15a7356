package paths

import (
	"io/fs"
	"path/filepath"
	"syscall"
)

// CheckWritable returns an error if the process may not write to a directory, or may not create it. It changes nothing.
func CheckWritable(dir string) error {
	const currentDir, writeAndSearch, effectiveUser = -100, 3, 0x200 // AT_FDCWD, W_OK|X_OK, AT_EACCESS
	switch err := syscall.Faccessat(currentDir, dir, writeAndSearch, effectiveUser); {
	case err == syscall.ENOENT && dir != filepath.Dir(dir):
		return CheckWritable(filepath.Dir(dir))
	case err == syscall.EACCES || err == syscall.EROFS:
		return &fs.PathError{Op: "access", Path: dir, Err: err}
	}
	return nil
}
