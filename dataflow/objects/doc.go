// Package objects reads and writes records and files in S3-compatible object stores, exactly once.
//
//   - [Store] describes how to connect to a store. It can be a field of a flow's parameters.
//   - [Read] is a source of the records in objects, in a format such as JSON lines, CSV or Parquet. It takes options
//     such as [Follow] and [ByDate].
//   - [Write] is a sink of records. It takes options such as [PartitionByTime], [Roll] and [MarkSuccess].
//   - [WriteFiles] is a sink of whole files, such as [transfer.Files] emits. It takes the options
//     [Prefix], [KeyFunc], [KeepOthers], [SkipLost] and [WhenStored].
//   - [Blobs] opens s3:// URLs, for checkpoints in a bucket.
//
// A file becomes an object when the checkpoint after it is complete. Until then it is in a
// multipart upload, which is not visible, or in the checkpoint if it is small. After a crash the
// next attempt makes the files of the last checkpoint visible, and writes the others again. A later
// version of a file replaces the object.
//
// An object has the SHA-256 hash, the version and the time of change of its file as metadata:
// sha256, version and mtime. Stores compare each part with its MD5 hash, and the sink compares the
// whole file with the hash that its sender has computed.
//
// If an attempt ends, the next one on the same machine aborts its unfinished uploads. Machines that
// do not return leave uploads in the store, so the bucket should have a lifecycle rule that aborts
// them. The rule must wait for longer than a flow may be down. MinIO removes uploads after 24
// hours instead, unless its setting stale_uploads_expiry is raised.
package objects
