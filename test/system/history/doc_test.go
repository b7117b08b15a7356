//go:build system

// Package history tests what the history of a job tells, by the command line and the API.
//
//	go test -tags system ./test/system/history
//
// The flow has one sink, which a test slows down or breaks. Its keys must never appear in a history.
package history
