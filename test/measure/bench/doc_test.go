// Package bench compares the engine with hand-written code that does the same work on the same data in the same run.
//
//	make measure NAME=bench
//
// README.md explains the results.
package bench
