package paths

import (
	"os"
	"path/filepath"
	"syscall"
)

// OpenShared opens a file for reading. In contrast to [os.Open], it lets other programs rename and
// delete the file.
func OpenShared(path string) (*os.File, error) {
	name, err := syscall.UTF16PtrFromString(path)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	const share = syscall.FILE_SHARE_READ | syscall.FILE_SHARE_WRITE | syscall.FILE_SHARE_DELETE
	handle, err := syscall.CreateFile(name, syscall.GENERIC_READ, share, nil, syscall.OPEN_EXISTING,
		syscall.FILE_FLAG_BACKUP_SEMANTICS, 0) // the flag admits directories
	if err != nil && len(path) >= syscall.MAX_PATH {
		return os.Open(path) // it knows the prefix for long paths
	}
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(handle), path), nil
}

// OpenOwn is [os.OpenFile] for a file of a sink, which is no symbolic link. Like all files of an [os.Root], it can be
// renamed and deleted while it is open.
func OpenOwn(path string, flags int) (*os.File, error) {
	dir, err := os.OpenRoot(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	return dir.OpenFile(filepath.Base(path), flags, 0o666)
}
