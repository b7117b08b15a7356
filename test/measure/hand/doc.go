// Command hand compares queries of Nexmark as flows with programs that are written by hand for one query each.
//
//	make measure NAME=hand
//	make measure NAME=hand FLAGS='-query q19 -pairs 20'
//
// # Guarantees
//
// The programs have the guarantees of the flows at parallelism 2. Two workers each read a split of the events and own
// half of the keys. They exchange records in batches, with watermarks. Each second and at the end they align barriers,
// and append the state that has changed, with a checksum, to a file that they sync. A program that starts again
// continues from the last checkpoint that both files have.
//
// They do nothing else that the engine does: they do not limit or measure memory, compact files, count records for
// stats, rescale, or recover from a panic. The loops of package limit do still less.
//
// # Measurements
//
// Each trial is a new process. The trials of a pair read the same events, and their order changes with each pair. Cost
// is the CPU time of the process, with the generator and garbage collection. Rows are counted and discarded. The flow
// runs by the command run with its defaults, as it does beside Flink.
package main
