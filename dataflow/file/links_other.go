//go:build !unix

package file

import "io/fs"

// countLinks returns 1. NTFS writes all names to its journal in order, so it keeps no link without the mark before it.
func countLinks(fs.FileInfo) uint64 { return 1 }
