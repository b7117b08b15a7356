//go:build !windows

package volume

import (
	"os"
	"syscall"
)

// systemErrors is empty, because ioErrors has the numbers of Unix.
var systemErrors []syscall.Errno

func openFile(path string, flags int) (*os.File, error) { return os.OpenFile(path, flags, 0o600) }

// replaceFile renames a file within its directory.
func replaceFile(from, to string) error { return os.Rename(from, to) }
