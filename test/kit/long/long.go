// Package long keeps the levels of tests short. A test that takes minutes runs only with the flag -long, and other
// tests run more cases with it.
//
//	func TestSoak(t *testing.T) {
//		long.Only(t)
//		for range long.Cases(5, 15, 50) { … }
//	}
//
// `make stress NAME=long` runs all packages whose tests import this one with the flag.
package long

import (
	"flag"
	"testing"
)

var all = flag.Bool("long", false, "run tests that take minutes, and all cases of the others")

// Only skips the test unless the flag -long is set.
func Only(t testing.TB) {
	t.Helper()
	if !*all || testing.Short() {
		t.Skip("this takes minutes: set -long")
	}
}

// Cases returns how many cases a test runs: few with -short, many with -long, and some without either flag.
func Cases(few, some, many int) int {
	switch {
	case testing.Short():
		return few
	case *all:
		return many
	}
	return some
}
