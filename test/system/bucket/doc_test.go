//go:build system

// Package bucket tests jobs whose checkpoints are copied to a bucket, in virtual time.
//
// The bucket is in memory, so its requests can fail, stall and arrive late. The flow counts numbers by key, and its
// sink refuses to commit a transaction that was aborted. The oracle is the sequence itself: each number appears
// once, with the count that its value gives. The module examples/orders has the tests on real stores.
package bucket
