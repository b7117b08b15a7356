//go:build unix

package platform

import (
	"io/fs"
	"os"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// Parts of the system's error messages.
const (
	NoSuchFile    = "no such file"
	NotADirectory = "not a directory"
	AddressInUse  = "address already in use"
)

// The signals that pause a process and let it go on.
const (
	Stop     = syscall.SIGSTOP
	Continue = syscall.SIGCONT
)

// The values of whence that seek the next data or hole in a sparse file.
const (
	SeekData = unix.SEEK_DATA
	SeekHole = unix.SEEK_HOLE
)

// Peak returns the highest resident memory in bytes of a process that has ended, or for nil of this one.
func Peak(ended *os.ProcessState) int64 {
	used := &syscall.Rusage{}
	if ended != nil {
		used = ended.SysUsage().(*syscall.Rusage)
	} else {
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, used) // it fails only for wrong arguments
	}
	if runtime.GOOS == "darwin" {
		return used.Maxrss
	}
	return used.Maxrss << 10
}

// Inode returns the number of a file's inode.
func Inode(info fs.FileInfo) uint64 { return info.Sys().(*syscall.Stat_t).Ino }
