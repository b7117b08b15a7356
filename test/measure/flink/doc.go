// Command flink compares the CPU time of Nexmark queries on Flyball and on Apache Flink. It prints the table of
// docs/background/results.md; test/measure/results/README.md describes the method.
//
// It starts one process for each engine, which get the same trials in turns, one line each. [serve] is Flyball's
// process, a second instance of this command, and java has Flink's.
package main
