// Package text reads lines of text from files that may be compressed.
//
//   - [Sniff] recognizes the [Format] of a file by its first bytes.
//   - [Decompress] turns the bytes of a file into text.
//   - [File] reads the text of a compressed file at offsets.
//   - [Scanner] cuts text into lines.
package text
