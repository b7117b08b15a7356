// Package connector shows how to write a source and a sink outside of Flyball: a source that reads
// the binary logs of instruments, and a transactional sink that writes reports to files.
// docs/connectors/custom.md explains them.
package connector
