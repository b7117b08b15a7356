// Package position has the offset of the source, and decides from it which changes a flow has seen. It is pure.
//
// # The first snapshot
//
// The slot exists before any row is read, so the stream has every change that a snapshot lacks. A table is read in the
// order of its keys, in ranges. Each range has a transaction and a snapshot of its own, and ends with the last row that
// was emitted, whether it was complete or interrupted.
//
// Invariant: a change is skipped if and only if its transaction was visible to the snapshot of the range that has its
// key. Positions in the WAL cannot decide that, because a transaction becomes visible some time after its commit
// record is written.
//
// # Reading a table again
//
// A snapshot does not show which rows are gone, and old changes may have other columns. So first the stream is read up
// to [Table.Resume], for its deletions only. Then the table is read. The changes between Resume and the snapshots are
// then all applied, because a deletion among them may be of a row that only the flow has. Rows may go back in time
// meanwhile.
package position
