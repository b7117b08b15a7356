//go:build unix

package file

import (
	"io/fs"
	"syscall"
)

// countLinks returns the number of names that a file has.
func countLinks(info fs.FileInfo) uint64 { return uint64(info.Sys().(*syscall.Stat_t).Nlink) }
