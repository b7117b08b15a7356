// Package commits makes commits between checkpoints durable on the hosts of a job, and finds them after a failure.
// It is a write-ahead log with group commit: one record on each host covers all its tasks.
//
// # The protocol
//
// A commit is a barrier whose changes of state, offsets and tokens go to a log instead of a checkpoint. Commits and
// checkpoints take their numbers from one sequence, and sinks finish one before the next begins.
//
//  1. A checkpoint B starts an empty log in each store and its replicas. Its manifest names these stores. Only when
//     the cluster has confirmed B, and sinks have committed it, does the leader append the marker B+1 to all logs.
//  2. At the barrier of a commit, each task leaves its changes with its host, and sends offsets and tokens to the leader.
//  3. The leader has each host append one record, with these and the host's own changes. A host syncs its file while
//     its replicas sync theirs. When all have answered, the commit is durable, and sinks commit.
//  4. The barrier of a periodic checkpoint C is a commit, too. Later commits go on while the tasks write C, behind the
//     marker C+1 in a new file. When C is confirmed, the earlier file is removed, or kept only for a return.
//  5. After any failure, and when hosts, replicas or the assignment change, no commit follows. A checkpoint takes its
//     place, and starts another log.
//
// Invariant: each copy of each log of the latest confirmed checkpoint has every commit that a sink or a sender has been
// told of.
//
// # Recovery
//
// The next attempt seals one copy of each log that it can reach, and takes the lowest of their last numbers. By the
// invariant, no later commit was published. None will be, because a deposed leader needs the answer of every copy. So
// commits need neither Raft nor a quorum: as in Vertical Paxos, consensus only fixes which stores must answer.
//
// The hosts then fold their logs up to that number into an ordinary checkpoint. It needs only the logs of stores with
// changes, just as a checkpoint needs only the stores with segments.
//
// The last record may be in some copies and not in others, so two recoveries could differ on it. If one let the sinks
// abort its transactions and the next committed them, output would be lost. So the cluster confirms the fold before
// any sink recovers, and the fold has no log. The marker gives it a number above B even if there is no commit to fold.
// And if some copy lacks the marker, no commit has begun anywhere.
//
// A single directory outside a cluster needs no agreement, and folds its log when it is opened. With a bucket, the log
// is there instead; package actors/snapshot/remote has its fence.
package commits
