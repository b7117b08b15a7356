// Package restore (engine only; do not import) restores checkpoints into flows that may have changed since.
//
//   - A [Restored] gives a checkpoint's state to the tasks of an attempt. There may be more or fewer tasks than
//     when the checkpoint was taken.
//   - A [Refusal] names a step, or one of its states, that the flow cannot take over. An [Error] lists all refusals.
//   - A [SinkRecovery] says which sinks a host recovers before an attempt: they commit the output of the checkpoint
//     again, and remove output that belongs to no checkpoint.
//
// Before an attempt:
//
//	r, err := restore.New(manifest, store, graph, false) // refuses changes that would lose or misread state
//	err = r.RecoverSinks(ctx, graph, recovery)
//
// # Guarantees
//
// Nothing changes before New has compared all steps with the checkpoint, and before every sink has confirmed that the
// flow owns its output.
//
// Package actors/snapshot stores state, and package dataflow/state gives it to operators.
package restore
