// Package state (engine only; do not import) keeps the keyed state of steps: tables from keys to values, split into key
// groups. A checkpoint freezes all tables in constant time and writes only the changes, while the step goes on.
//
//   - A key group is the unit in which state moves between subtasks. [GroupOf] maps the hash of a key to its group.
//   - [OpenTable] creates a [Table] in a [Backend], or restores it. [Open] and [Keyed] are the same with types.
//   - [Backend] has all tables of one subtask of one step. Capture freezes them, Encode writes the frozen entries to a
//     [Sink] in slices, and Complete or Abort ends the capture. Detach and Attach move key groups between backends. To
//     another process they travel in two parts: Load reads the blocks of completed captures there, and Decode adds the
//     latest changes.
//   - A run has the entries of one table and key group that one capture has written. It consists of [Block] values.
//     [Restore] returns them, as [Stored], to restore a group.
//
// A table is used like this:
//
//	hash, err := codec.HashFor[string]()
//	b := state.NewBackend(state.Config{Step: "count"})
//	counts, err := state.Open[string, int64](b, state.Spec[string, int64]{Name: "counts"})
//	n, _ := counts.Update("LAS", hash("LAS"))
//	*n++
//
// # Guarantees
//
// A capture is consistent: Encode writes each entry as it was when Capture was called, even if it has changed since.
// This is copy-on-write: an entry that a capture still needs is encoded before it changes, and the encoding is the
// copy. There are no locks and no other goroutines. This also holds for values with slices, maps or pointers, if every
// change goes through the table.
//
// # Memory
//
// A key group has its entries side by side, and a hash table of their positions. In most states the entries have
// strings, and the garbage collector would follow each of their pointers in each collection. So a group copies strings
// into an arena if the types allow it, see [TableSpec]. The GC then scans neither strings nor entries.
//
// # Young entries
//
// Records that wait for a watermark are usually gone before the next checkpoint. A table with a [Log] keeps them in the
// order of their arrival, and inserts only those that stay.
//
// # State larger than memory
//
// A backend with a [Disk] evicts the entries that have not been used for long, as extents of pages that never change.
// An index of about 5 bytes for each entry finds them, and a look-up moves an entry back into memory. Captures copy
// evicted entries without decoding them, and write the same blocks as without a disk.
//
// What operators derive from tables stays in memory, and counts: see [Derivation]. Queues in the order of time are a
// [TimeIndex], which may keep only its near future. Other large structures can be in tables that evict and are not
// stored: see [OpenScratch].
//
// # Stored state
//
// Blocks have a format version. Checkpoints also have the schemas of the tables, and the properties that the types do
// not show ([Property]). If stored entries would not have the same meaning as before, the restore fails with an error
// that names step, state and field.
//
// # Callers
//
// Operators of the engine. Functions of a flow keep state in the handles of package dataflow, such as dataflow.Value.
// [Backend], [Table] and [Property] may change with any release; stored state stays readable.
//
// Files, the checksums of blocks and the choice of when to capture are elsewhere: in the packages actors/snapshot
// and actors/spill, and in the engine.
package state
