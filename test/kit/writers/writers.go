// Package writers lets tests of stored state run on both writers of volumes, Badger's and the plain one.
//
// It needs no switch in the store. It plays a file system that Badger cannot use, on which the store falls back to the
// plain writer and still syncs all that it writes.
package writers

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

const plain = "plain writer"

// Each runs a test for each writer. The test passes [Fault] to its disks.
func Each(t *testing.T, test func(*testing.T)) {
	t.Run("Badger", test)
	t.Run(plain, test)
}

// IsPlain reports whether a test is the subtest of [Each] for the plain writer, or lies below it.
func IsPlain(t testing.TB) bool {
	return slices.Contains(strings.Split(t.Name(), "/"), strings.ReplaceAll(plain, " ", "_"))
}

// Fault returns the function Fault of a disk that has the writer of a test. It calls next, unless that is nil.
func Fault(t testing.TB, next func(call, path string) error) func(call, path string) error {
	if !IsPlain(t) {
		return next
	}
	return func(call, path string) error {
		if call == "reserve" && isBallast(path) {
			return syscall.ENOTSUP
		}
		if next == nil {
			return nil
		}
		return next(call, path)
	}
}

// RefuseBadger is a handler of failpoints with which all volumes get the plain writer.
func RefuseBadger(point, path string) error {
	if point == "volume.write" && isBallast(path) {
		return syscall.ENOTSUP
	}
	return nil
}

// isBallast reports whether a file is the first one for which Badger's writer reserves space.
func isBallast(path string) bool { return filepath.Base(path) == "BALLAST" }
