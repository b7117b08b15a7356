//go:build system

// Package barriers tests what the writers of sinks learn about checkpoints.
package barriers
