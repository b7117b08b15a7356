//go:build system

// Package arguments changes each argument and option of the verbs between two runs, and checks that the change has the
// effect that docs/guides/changing.md names.
package arguments
