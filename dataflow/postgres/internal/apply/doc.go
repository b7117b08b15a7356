// Package apply writes the records of an outbox to tables.
//
//   - An [Encoder] makes the records. Each is a line in the text format of COPY.
//   - A [Layout] says what their columns are. It is stored with them.
//   - A [Plan] has the statements for a layout and today's table.
//   - [Transaction] writes the records of several tables, and finds those that the server refuses.
package apply
