//go:build system

// Package memory tests that a process does not use more memory than its program prints at the start. It runs flows in
// processes and asks the system for their highest resident memory.
package memory
