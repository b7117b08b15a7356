// Package share has the operators of a table that all subtasks of a step need.
//
//	updates ══hash══▶ store ══broadcast══▶ reader ─▶ results
//	records ─────────────────────────────▶
//
// The store is an ordinary keyed step: checkpoints have each row once, and rows move and spill as all state does. Each
// reader keeps a [Copy], which is not state. The stores send all their rows to a reader that starts.
package share
