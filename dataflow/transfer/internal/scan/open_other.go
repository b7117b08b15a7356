//go:build !windows

package scan

import (
	"io/fs"
	"os"
)

// hasExactListings is true, because a listing has the current attributes of files.
const hasExactListings = true

// isInUse reports whether a file cannot be opened because another program has locked it.
func isInUse(error) bool { return false }

// identify returns the identity of an open file, which is the one in listings.
func identify(_ *os.File, info fs.FileInfo) (uint64, error) { return identityOf(info), nil }
