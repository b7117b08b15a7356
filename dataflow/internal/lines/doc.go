// Package lines turns lines into records.
//
//   - A [Reader] is the one decoder of lines. The sources of package file use it, and so does Format.
//   - [Format] and [Delimited] are the formats of files whose records follow each other: as lines, or each behind its
//     length. Lines may be compressed with gzip or zstd.
package lines
