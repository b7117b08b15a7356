//go:build system && unix

package e2e

import (
	"os/signal"
	"syscall"
)

// limitFiles limits the size of the files that this process writes.
func limitFiles(bytes uint64) error {
	signal.Ignore(syscall.SIGXFSZ) // so that writes beyond the limit return an error
	return syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: bytes, Max: bytes})
}
