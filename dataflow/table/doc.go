// Package table describes the changes of tables. A table has one row for each key. Records change the
// rows, and each change of a row is published as an [Update], with the row's value before and after.
// Its [ChangeKind] says whether the row was inserted, changed or deleted.
//
// The verbs of package dataflow make tables. This counts the customers by their number of orders:
//
//	orders := dataflow.Fold(byCustomer, "orders", agg.Count[Order]())
//	customers := dataflow.Regroup(orders, "customers",
//		func(_ string, orders int64) int64 { return orders }, agg.Count[int64]())
//
// # Guarantees
//
// The updates of a key are in order, and each Before equals the After of the previous update. So
// the sum of all After minus the sum of all Before is the sum of the rows. A row that does not
// change causes no update. An update has the event time of the record that caused it.
//
// Each record changes the tables downstream at once, one after the other. So a row that depends on
// two rows may for a moment be computed from one that has changed and one that has not changed yet.
// At a checkpoint all rows are computed from the same records; dataflow.Latest with AtBarrier
// publishes only those.
//
// A row takes one entry of state with its key, its value and its accumulator. Two rows are equal if
// they are ==. In addition, NaN equals NaN, times are equal if their instants and their offsets
// from UTC are, and pointers, slices and maps are equal if their contents are.
//
// # Not supported
//
// Pairs of all records of two streams, and windows.
package table
