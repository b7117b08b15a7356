// Package workload (engine only; do not import) estimates how much work each key group of a step causes, and decides
// which groups move to other tasks. It has no side effects.
//
// Time passes in rounds. In each round:
//
//   - The [Tracker] of each task turns its counts into an [Estimate], and halves them. The counts stay with the task.
//   - Each node tells the others the loads of its tasks in a [Summary].
//   - The [Decider] of the job's leader compares the loads. If they differ too much, it pairs each donor, a task with
//     too much work, with receivers in a [Request].
//   - Each donor answers with a [Proposal]: the key groups that would suit its receivers.
//   - The Decider accepts the proposals whose gain exceeds their cost.
//
// A load is the share of its time that a task works, or the part of that which some key groups cause.
//
// # Tiles
//
// The key groups of a spatial step are the tiles of a [Grid]. The tiles of a task form rectangles, its partitions. A
// tracker does not count by tile, but by the columns and by the rows of each partition, and assumes that column and row
// are independent. It counts three things: the records that arrive, and the points and queries that the step keeps. A
// record costs
//
//	a + b·(queries of its tile) + c·(points of its tile)
//
// and the tracker learns a, b and c from the time that the task works. A donor cuts a partition between the two columns
// or rows that give a receiver the right load. Partitions that have little work merge again.
//
// The method follows TrioStat (Daghistani, Aref and Ghafoor, SIGSPATIAL 2020) and SWARM (Daghistani, Aref, Ghafoor and
// Mahmood, 2020) in its aims and its three statistics. The formulas are this package's own.
//
// # Thresholds
//
// A task looks at about 4,000 of its records in each round of half a second, whatever their rate, and counts them by
// key group. Counts are halved after each round. The time that the task has worked, without checkpoints and waits for
// other tasks, is divided among its groups by these counts.
//
// Groups move if the busiest task is more than 20 % above the mean for three rounds, or more than 50 % for one. A
// balance that has begun goes on for one more round above 15 %. The cost of a move is a quarter of a second, and a
// second for each 32 MiB of state. If another change has moved key groups since the measurement, the move is dropped.
//
// A key group does not return to a task for 30 seconds. A task gives nothing to one from which it has got work for 10
// seconds, unless it is 50 % above the mean. When tasks have more than four partitions on average, cold partitions
// merge with their neighbors along with the next move.
package workload
