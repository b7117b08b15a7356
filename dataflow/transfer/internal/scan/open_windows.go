package scan

import (
	"errors"
	"syscall"
)

// hasExactListings is false, because a listing may have old attributes of files that a program has
// open.
const hasExactListings = false

// errSharingViolation and errLockViolation are numbers of errors in the Windows API.
const (
	errSharingViolation syscall.Errno = 32
	errLockViolation    syscall.Errno = 33
)

// isInUse reports whether a file cannot be opened because another program has locked it.
func isInUse(err error) bool {
	return errors.Is(err, errSharingViolation) || errors.Is(err, errLockViolation)
}
