//go:build system

// Package inspect tests taps, dropped records and reads of state on the engine and through the commands.
package inspect
