// Package table has the operators of tables. Package dataflow/table states what they guarantee.
//
//   - [NewFold] aggregates the records of a keyed stream into rows.
//   - [NewRegroup] aggregates the rows of another table by group. [NewGroupBy] before it assigns the
//     updates to groups.
//   - [NewJoin] combines the rows that two tables have for a key.
//   - [NewMapRows] maps and filters rows.
//   - [NewServer] keeps rows for requests from outside, whose keys and answers [Text] converts.
//
// The package must keep its name: schemas of stored state contain it, as in "table.row[int]".
package table
