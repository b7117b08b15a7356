// Package container has what connectors share that read and write whole files of records, in directories or in
// object stores.
//
//   - A [Format] encodes and decodes such files.
//   - A [Spool] collects the records of many partitions within a limit of memory.
//   - A [Source] reads the files of a [Store].
//
// Records are passed by their addresses, and must be of the type that the format was made for.
package container
