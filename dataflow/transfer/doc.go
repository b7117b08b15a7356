// Package transfer moves files through a flow, exactly once.
//
//   - [ReadDirectory] is a source that sends the files of a directory as chunks. A [Chunk] is a
//     part of a file.
//   - [Select] passes on the chunks of some files.
//   - [WriteDirectory] is a sink that assembles chunks to files in another directory.
//   - [Files] assembles chunks to a stream of files for further steps. A [File] is a whole file.
//
// Receivers drop chunks that come twice, so the way between the ends needs to deliver each chunk only
// at least once.
//
// Files arrive in any order. With the option [Markers], a file such as CopyComplete.txt arrives after the others below
// its directory. [WhenPending] lists the markers that wait, and the files that lack chunks.
//
// # Changing files
//
// A file has changed if its size or time of change differs. If only its inode or attributes differ, it is read, and
// sent if its content is new. The directory may be a network drive: it is listed every ten seconds if the system
// reports no changes.
//
// Give ReadDirectory the option [Withdraw] if files may be renamed or removed while they are sent. Receivers then
// discard their chunks of that version.
//
// Files keep their times of change, up to the year 9999. The page docs/guides/transfer.md has the other limits.
package transfer
