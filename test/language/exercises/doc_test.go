//go:build system

// Package exercises solves fifteen exercises of other stream processors with the verbs of package
// dataflow, and without a processor:
//
//   - the four labs of apache/flink-training;
//   - the LeaderBoard example of Apache Beam;
//   - the interval join, the temporal join and the patterns of Apache Flink's tests;
//   - seven tutorials of confluentinc/tutorials.
//
// The tasks are theirs; the solutions and the data are not. Each solution is compared with a plain loop
// over random input, or with results that follow from the task.
package exercises
