// Package long decides how much of a test runs. There are three amounts:
//
//   - Few cases run in a plain go test, and with -short.
//   - Some cases run in the gate: in any build with the tag invariants, system or servers.
//   - Many cases run with the flag -long, as in the deep tier.
//
// For example:
//
//	func TestSoak(t *testing.T) {
//		long.Gate(t)
//		for range long.Cases(5, 15, 50) { … }
//	}
package long

import (
	"flag"
	"hash/crc32"
	"testing"
)

var (
	all = flag.Bool("long", false, "run the slowest tests, and all cases of the others")

	isGate bool // set by the build's tags
)

// Cases returns how many cases a test runs.
func Cases(few, some, many int) int {
	switch {
	case testing.Short():
		return few
	case *all:
		return many
	case isGate:
		return some
	}
	return few
}

// All reports whether all cases run.
func All() bool { return *all && !testing.Short() }

// Few reports whether only few cases run.
func Few() bool { return testing.Short() || !*all && !isGate }

// Gate skips a test that takes seconds if only few cases run, unless the flag -run has selected it.
func Gate(t testing.TB) {
	t.Helper()
	if Few() && flag.Lookup("test.run").Value.String() == "" {
		t.Skip("make test runs this; or select it with -run")
	}
}

// Only skips a test that is too slow for the gate, unless the flag -long is set.
func Only(t testing.TB) {
	t.Helper()
	if !All() {
		t.Skip("the deep tier runs this; or set -long")
	}
}

// OneOf returns all cases with -long, and otherwise one that depends on the name of the test. Several tests thus
// share the cases among them.
func OneOf[C any](t testing.TB, cases []C) []C {
	if All() || len(cases) == 0 {
		return cases
	}
	i := crc32.ChecksumIEEE([]byte(t.Name())) % uint32(len(cases))
	return cases[i : i+1]
}

// Sample calls [Only] for all but about one in n subtests, which it chooses by their names.
func Sample(t testing.TB, n uint32) {
	t.Helper()
	if crc32.ChecksumIEEE([]byte(t.Name()))%n != 0 {
		Only(t)
	}
}
