// Package outbox makes a transactional sink for a service that cannot prepare a transaction. It is for authors of
// connectors.
//
// Records wait in the flow's checkpoints. When a checkpoint is durable, a [Destination] gets the records of all
// subtasks in one call. So the service sees only records that no restart takes back. After a failure the call may be
// repeated, with the same records under the same IDs.
//
// A destination that is [operator.Cheap] also gets the commits between checkpoints. Their numbers are of the same
// sequence, have gaps, and need 64 bits. The outbox syncs no file for a small commit, so a power cut may repeat the
// last one.
//
// # Memory
//
// A writer may hold 8 MiB of encoded records, or less under a memory goal. At half of that it asks for a checkpoint,
// and the sources wait if the one before has not been sent yet. So a service that is slow or away holds up the flow.
//
// More records may come before the barrier does, as when a large window ends. The writer then spills them:
//
//   - to the destination, if that is a [Store];
//   - else, if the flow runs in one process, to its bucket, or without one to files in the state directory.
//
// Otherwise they stay in memory, since another node could not read the files, and the flow fails at 128 MiB.
//
// A memory goal lowers the 8 MiB to no less than 256 KiB. The flow reserves four times that size for each subtask.
// The counters filled and spilled_bytes show early checkpoints and spills.
//
// # Backlog
//
// With [QueuedSink], a flow in one process does not wait for its service. A commit divides the records into messages,
// and adds these to a backlog that is sent in the background. A message that fails holds back only its lane, as long as
// no more than 64 lanes fail.
//
// The backlog is in memory. Its limit is 16 MiB, or less under a memory goal, and the flow reserves three times that.
// A message counts with about 100 bytes more than its data. At the limit, commits wait. So does the last commit of a
// flow that ends or has temporary state, until all is sent. The gauges unsent_messages, unsent_bytes,
// unsent_limit_bytes and unsent_seconds show the backlog.
//
// Each commit has a token that says which messages are sent, and holds the newest ones. Older ones are written once, to
// segments, which are stored like spilled pieces. These objects are deleted when all their messages are sent. Commits
// also wait while objects with unsent messages take four times the limit. A savepoint contains its backlog; an exported
// checkpoint lacks the segments. The objects of a step whose state is dropped stay, under spill/ in a bucket.
//
// A stop goes on sending for 0.4 seconds, waits for requests until they are a second old, and records the rest.
// After a kill, the messages of the last second come again, and without the directory those since the last commit
// began.
//
// # Optional interfaces
//
// A destination may also implement:
//
//   - [operator.Starter], to connect and get the Site.
//   - [operator.Claimer], to refuse a restart from an older checkpoint.
//   - [operator.Checker], to refuse a start before anything has changed, or ask for a fill. [Peek] shows for which
//     place and header a token was written.
//   - [operator.CommitCoster], to get records within milliseconds. It returns [operator.Cheap] if the service takes
//     hundreds of small calls in a second.
//   - [operator.GroupMember], to get the batches of several sinks in one call.
//   - [Headed], to learn how an earlier version of the flow has encoded a piece.
//
// The outbox is built on [operator.GroupCommitter], [operator.Backlogger], [operator.Progressor] and [operator.Filler],
// which any sink may use. Saved progress is in the state directory, and a bucket gets it when the attempt stops or
// fails.
package outbox
