//go:build system

// Package spatial compares the results of package dataflow/spatial on random streams with a judge that tests
// each point against each query. The flows run with 1, 2 and 5 subtasks, while key groups move, tasks fail and
// processes are killed.
//
//	go test -tags system ./test/system/spatial -seeds 100
//
// The judge shares only Space.Contains and Space.Distance with the code under test. The tests of package
// dataflow/spatial compare those with other methods.
package spatial
