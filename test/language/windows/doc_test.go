//go:build system

// Package windows tests early results and the kinds of windows against plain loops.
package windows
