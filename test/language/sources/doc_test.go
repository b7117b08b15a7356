//go:build system

// Package sources tests sorted maps, interval joins, and the options of sources that concern time:
// MaxBehind, Retime and Preload. It uses the public API only.
package sources
