// Package lines has the formats of files whose records follow each other: as lines, or each behind its length. Files
// that are read may be compressed with gzip or zstd.
package lines
