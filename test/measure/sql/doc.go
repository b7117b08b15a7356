// Command sql compares the CPU time of Nexmark queries in flyball-sql, as the Go flows of examples/nexmark, and in
// Flink SQL. Flink needs Java 25 and Maven.
//
//	make measure NAME=sql
//	make measure NAME=sql FLAGS='-query q4,q19 -format csv -flink=false -keep /tmp/nexmark'
//
// With -keep, a script can be run again, as in
//
//	/tmp/nexmark/flyball-sql run /tmp/nexmark/q4-csv.sql
//
// # Method
//
// People, auctions and bids have a file each, and an engine reads those that the query names. Events are a millisecond
// apart, so that their times decide ties. Only queries with windows have event time. All engines have one subtask for
// each step, keep state in memory, write a checkpoint to disk each second, and discard their results. They take turns,
// and a ratio is that of one round. Before that, they must have the same final rows for a shorter input.
//
// Flyball's time is that of a whole process. Flink runs some of the queries, on JSON, with mini-batches and reused
// objects. Its process stays, and runs a query before it is measured. Its time leaves out planning.
//
// The Go flows know that IDs are unique, so their joins store less than those of SQL. They emit each change of a row,
// while flyball-sql emits one for each checkpoint.
package main
