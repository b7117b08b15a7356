// Package postgres reads and writes the tables of PostgreSQL. It is a Go module of its own.
//
// A [Database] says how to connect. [Follow] reads its changes, of which [ReadTable] and [ReadChanges] choose tables.
//
// # Rows
//
// A row is a struct. Each exported field is a column, and the fields of embedded structs count as its own. A field
// matches the column whose name differs from its own only in case and underscores, so CustomerID matches customer_id.
// The tag `db:"name"` gives the exact name instead, and `db:"-"` leaves a field out.
//
// Names of tables are as in SQL: orders, sales.orders, or "Orders" with its quotes.
package postgres
