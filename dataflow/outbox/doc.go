// Package outbox makes a transactional sink for a service that cannot prepare a transaction. It is for authors of
// connectors.
//
// Records wait in the flow's checkpoints. When a checkpoint is durable, a [Destination] gets the records of all
// subtasks in one call. So the service sees only records that no restart takes back. After a failure the call may be
// repeated, with the same records under the same IDs.
//
// # Memory
//
// A writer may hold 8 MiB of encoded records, or less under a memory goal. At half of that it asks for a checkpoint,
// and the sources wait if the one before has not been sent yet. So a service that is slow or away holds up the flow.
//
// More records may come before the barrier does, as when a large window ends. The writer then spills them:
//
//   - to the destination, if that is a [Store];
//   - else to files in the state directory, if the flow runs in one process.
//
// Otherwise they stay in memory, since another node could not read the files, and the flow fails at 128 MiB.
package outbox
