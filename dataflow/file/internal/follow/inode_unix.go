//go:build unix

package follow

import (
	"io/fs"
	"os"
	"syscall"
)

// inode returns the number of a file's inode and the number of names that the file has.
func inode(_ *os.File, info fs.FileInfo) (number, links uint64) {
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return uint64(st.Ino), uint64(st.Nlink)
	}
	return 0, 1
}

// inodeAt returns the number of the inode of a file that is not open.
func inodeAt(_ string, info fs.FileInfo) uint64 {
	number, _ := inode(nil, info)
	return number
}
