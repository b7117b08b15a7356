// Package errno recognizes errors of the system by their Unix numbers, also on Windows. There package syscall invents
// these numbers, and no call returns them.
package errno

import (
	"errors"
	"syscall"
)

// Is is [errors.Is], and also accepts the system's own numbers for the target.
func Is(err, target error) bool {
	number, ok := errors.AsType[syscall.Errno](err)
	return errors.Is(err, target) || ok && toUnix(number) == target
}
