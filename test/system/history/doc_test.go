// Package history tests what the history of a job tells, by the command line and the API.
//
//	go test ./test/system/history                # a scripted run in virtual time
//	go test -tags system ./test/system/history   # processes and nodes that are killed
//
// The flow has one sink, which a test slows down or breaks. Its keys must never appear in a history.
package history
