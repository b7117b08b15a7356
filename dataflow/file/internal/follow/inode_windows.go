package follow

import (
	"io/fs"
	"os"
	"syscall"

	"github.com/flyball-stream/flyball/dataflow/internal/paths"
)

// inode returns the index of a file in its volume and the number of names that the file has. On NTFS the index has a
// counter of its uses, so the time of creation is not needed.
func inode(f *os.File, _ fs.FileInfo) (number, links uint64) {
	var info syscall.ByHandleFileInformation
	if syscall.GetFileInformationByHandle(syscall.Handle(f.Fd()), &info) != nil {
		return 0, 1
	}
	return uint64(info.FileIndexHigh)<<32 | uint64(info.FileIndexLow), uint64(info.NumberOfLinks)
}

// inodeAt returns the index of a file that is not open, or 0 if it cannot be opened.
func inodeAt(path string, info fs.FileInfo) uint64 {
	f, err := paths.OpenShared(path)
	if err != nil {
		return 0
	}
	defer f.Close()
	number, _ := inode(f, info)
	return number
}
