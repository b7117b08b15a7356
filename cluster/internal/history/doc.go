// Package history keeps what has happened to a job: figures, verdicts, events and checkpoints.
//
// A [Recorder] samples a job once a second while this process leads it. A [Store] keeps that in a directory, and
// answers for this stretch of the history. A [Whole] merges the answers of all nodes.
//
//	s := history.Open(history.Config{Dir: dir})
//	defer s.Close()
//	r := history.NewRecorder(s, &cfg.Events)
//	r.Start(history.Lead{Status: status, IsResting: job.IsResting})
//	r.Stop("ended", job.Run(ctx))
//
// # Series
//
// A point has the minimum, mean and maximum of its samples. A job that keeps up and has no records is sampled every
// five seconds. If the clock is set back, points that overlap are averaged. A job has these series:
//
//	read, written          records a second that sources read and sinks write
//	dropped                records a second that are late, unreadable or refused
//	lag                    seconds by which the watermark is behind the clock
//	backlog                records that sources have yet to read, if they report that
//	busy                   share of its time that the busiest subtask works
//	memory, memory_bound   bytes that the leader's process holds, and that the job may use
//	state, state_disk      bytes of keyed state in memory and in the spill file
//	cpus                   CPUs in use
//	checkpoint_age         seconds since the latest checkpoint
//	checkpoint_duration    seconds that it took
//
// A vertex has in, out, busy, blocked, mean_busy, lag, state, entries and parallelism, under the name of its first
// step. Any step has counter:NAME, as a rate, and gauge:NAME. A sample has at most 1000 series; counters are left out
// first. A query returns at most 2000 points of a series, and 1000 events or checkpoints.
//
// The command history -o json prints one object with series, verdicts, gaps and events, or with runs for -checkpoints.
// A point without a sample is null. Its flag -state also takes jobs/NAME in the directory of a node.
//
// For a checkpoint, the outcome durable means that the job was interrupted before that, and commits when it resumes. If
// a checkpoint fails because a task never answers, all its time counts as align.
//
// # Files
//
// The directory has six streams, each with a limit of size and age: points of a second, of 10 seconds and of 5 minutes,
// events, checkpoints and programs. A stream is a series of segments, STREAM-START-NUMBER.frames. A segment has the
// frames whose times lie in one span from START, in seconds since 1970. Only the segment with the highest number grows,
// and segments are deleted whole. A frame is, in little-endian order:
//
//	4 bytes   length of the message
//	4 bytes   CRC-32C of time and message
//	8 bytes   time in nanoseconds since 1970; 0 for the keys of the points that follow
//	message   of proto/history/v1, or a JobEvent or CheckpointRun of proto/node/v1
//
// A segment ends at its first invalid frame, and the writer cuts that off before it appends. So readers need no lock.
//
// # The job comes first
//
// No caller waits for the disk. Records wait in a bounded queue, which queries read too, and one goroutine writes them
// without fsync. It leaves the last [Reserve] bytes of a disk to checkpoints. If the disk is full, fails or hangs, the
// queue keeps the latest records until it works again.
//
// A process that is killed loses the coarse points that it was summing up. The next one makes them from the finer
// points, and records that its predecessor was lost.
//
// A killed process loses the last second of it, and a power failure about half a minute. While the disk fails or has
// under 128 MiB free, the latest history waits in memory. A damaged file leaves a gap.
//
// # Copies
//
// A [Sender] mirrors the segments to other nodes, whose stores keep them in copies/ORIGIN-NODE. ORIGIN is random, and
// is in the file origin of the sender's directory. A copy is read only while its original is out of reach. A job that
// does not run sends nothing. Actions that another node was asked for are copied only if it leads the job later.
//
// A node keeps up to four copies for each job; -copies-dir keeps none.
//
// # No keys and no records
//
// Samples are made of what a caller without the right to inspect may see. The texts of errors are stored without the
// values that they quote.
//
// The package belongs to the engine: programs do not import it.
package history
