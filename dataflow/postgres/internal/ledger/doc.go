// Package ledger has the two tables that a sink keeps in the schema of its target.
//
// flyball_ledger has the latest checkpoint that each step of a flow has committed. A commit locks the step's row first
// and changes it in the transaction that writes the records. So the row says whether they were written, also after a
// lost answer, and of two attempts that commit the same checkpoint only one writes them.
//
// flyball_spill has the pieces of the outbox that did not fit into memory, until they are committed.
package ledger
