//go:build system

// Package many tests sources with many files: their cost for each file, and their use of descriptors.
//
//	go test -tags system ./test/system/many
package many
