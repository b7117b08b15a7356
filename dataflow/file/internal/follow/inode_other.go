//go:build !unix && !windows

package follow

import (
	"io/fs"
	"os"
)

// inode returns no number, because there are none here. A followed file is identified only by its
// first record.
func inode(*os.File, fs.FileInfo) (number, links uint64) { return 0, 1 }

func inodeAt(string, fs.FileInfo) uint64 { return 0 }
