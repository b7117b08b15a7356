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
//
// # Keys
//
// Some keys cannot be stored, or not by all stores: those with more than 1,024 bytes, or 255 between two slashes,
// invalid UTF-8, a backslash, control characters other than tab and line ends, only spaces, or an element that is
// empty, "." or "..". They end the flow, unless [dataflow.OnRefused] drops them.
//
// MinIO stores both run and run/a, but lists only run; SeaweedFS turns run into a directory. If a file becomes a
// directory, move the old object away.
//
// The metadata mtime has the form that rclone uses. The metadata flyball names the run that wrote the object.
//
// # Gateways and proxies
//
// These rules hold for records, files and checkpoints:
//
//   - Only the store's own error NoSuchKey means that an object is missing. An error without an S3 code, such as a
//     gateway's 404, is an outage, and so is a web page with the status 200.
//   - A request is repeated if its answer ends early, has an error inside "200 OK", or stalls for a minute.
//   - An object with another ETag than was listed counts as replaced if a new listing agrees. Otherwise the flow
//     waits.
//   - To read records of objects above 1 MiB, the store must support ranges.
//   - An answer with another length or encoding than is stored ends the flow. Objects with Content-Encoding gzip
//     are read as they are stored.
//
// During an outage the flow restarts only if checkpoints keep timing out, by default after 30 minutes. Requests
// also wait if the store has once accepted the login, and then refuses the key or has an untrusted certificate. Secrets
// and the file of authorities are read again meanwhile. A missing permission (AccessDenied) ends the flow.
//
// Name a KMS key as the bucket's policy does.
//
// # Listings
//
// Listings need ListObjectsV2, and take a request for 1,000 keys. End the prefix of [Bucket.At] with a slash, or
// the listing of orders also walks through orders-old. Directory buckets (S3 Express One Zone) need that slash.
// They work with the usual endpoint of their region, and get no MD5 hashes.
//
// [ByDate] needs ordered listings and StartAfter. It refuses directory buckets, dataflow.Preload, and the log of a
// table without [AllFiles]. A round takes a request for each directory above a wildcard, one for the open periods
// of each match, and up to ten for the audit. A backlog is read in order, about 10,000 objects or one period for
// each checkpoint, and dataflow.Advance waits for its end. If the option is removed or gets another layout, overdue
// objects that no audit has reported are read.
//
// # Memory and requests
//
// A subtask of [Read] reads up to 32 objects at a time. A memory goal reserves the buffers of at least one, and
// does not limit their number. If they exceed the goal, the flow stops and says so.
//
// A subtask of [Write] buffers up to 16 MiB, however many partitions it has, and keeps the rest of a checkpoint in
// the state directory. It keeps the latest 1,000 objects open. Each piece of [Roll] takes a PUT and a GET, so that
// option makes fewer objects but not fewer requests. A drain makes [MarkSuccess] mark all periods.
//
// [WriteFiles] sends up to 16 requests at a time from each host, and needs 2 to 26 MiB. Files of up to 64 KiB wait
// in the checkpoint, up to 8 MiB on each host, and take one request. Others take three or more.
package objects
