package platform

import (
	"io/fs"
	"os"
	"syscall"
)

// Parts of the system's error messages.
const (
	NoSuchFile    = "cannot find the"
	NotADirectory = "cannot find the path"
	AddressInUse  = "Only one usage of each socket address"
)

// Windows has no signals that pause a process. Sending these fails.
const (
	Stop     = syscall.Signal(-1)
	Continue = syscall.Signal(-2)
)

// Windows cannot seek the data or holes of a sparse file.
const (
	SeekData = -1
	SeekHole = -2
)

// Peak returns 0, because Go does not get the highest resident memory of a process from Windows.
func Peak(*os.ProcessState) int64 { return 0 }

// Inode returns 0, because the index of a file is not among its attributes.
func Inode(fs.FileInfo) uint64 { return 0 }
