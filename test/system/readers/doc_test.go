//go:build system

// Package readers tests the optional interfaces of readers and sources on the whole engine: acknowledgements, units,
// event time without records, and the release of what services keep.
package readers
