// Command regions follows the orders and customers of a database. It keeps the totals of each region in another table,
// archives all changes of orders as Parquet, and reports large orders by HTTP. README.md has the commands.
//
// # Guarantees
//
// The totals are those that SQL would have computed after some transaction, even if the program is killed and started
// again with the same -state. The archive has each change once. An alert may be repeated, with the same
// Idempotency-Key.
//
// # Not covered
//
// Orders and customers must fit into the flow's state, because a customer who moves changes the totals of two regions.
package main
