//go:build system

// Package nexmark tests the queries of examples/nexmark. Its tests run each query to the end, stop and resume it, and
// kill the program. They compare the whole output, byte by byte, with the models in package model.
//
//	go test -tags system ./test/system/nexmark
//	go test -tags system ./test/system/nexmark -long
//	go test -tags system ./test/system/nexmark -nexmark.n 20000 -nexmark.seed 7
//
// The main types, all in test files:
//
//   - A stream is a sequence of events, from a file or generated.
//   - A variant is a query that writes either each change or only the final rows.
//   - A spec says what one run of a query does in this process.
//
// README.md has the rules on which queries and models agree.
//
// # Guarantees
//
// The seed decides the streams and the checkpoints after which processes die. The machine decides how far a process is
// then.
//
// # Not here
//
// Package test/measure/nexmark measures the speed of the queries.
package nexmark
