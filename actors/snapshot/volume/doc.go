// Package volume (engine only; do not import) stores records in Badger databases of limited size. It is the only
// importer of Badger.
//
// A [Volume] is one database. It is written by one process, then sealed, and in the end removed as a whole. A
// [Record] is a key and a value in it. [Disk] accesses the files and sends all changes to [Replicas].
//
//	v, err := volume.Create(volume.Disk{}, "volume-00000001", 16<<20, 1<<20, log)
//	at, err := v.Write([]volume.Record{{Key: key, Value: block}})
//	err = v.Sync(at)                  // the record is durable
//	err = v.Suspend()                 // seals the volume: no more writes
//	block, err = v.Get(key, nil)      // the value that was written, or an error
//
// # Two logs and a seal
//
// While a volume is written, it consists of two logs, one with the keys and one with the values. Both only grow, so
// nothing changes bytes that are durable. Sealing turns the log of keys into a table, by which values are found from
// then on. A volume needs no compaction, no tombstones and no garbage collection in the value log, because it is
// removed as a whole.
//
// # Failures of Badger
//
// Badger trusts the files that it opens, and fails badly if the disk does:
//
//   - A damaged table makes Badger allocate gigabytes, panic in one of its goroutines, or exit the process.
//   - Badger writes through memory mappings. If the disk is full, the kernel ends the process with SIGBUS.
//   - When Badger is closed, it converts its log to a table and removes the log. If it cannot write the table, it
//     retries without end.
//
// So the package reserves all disk space before a volume is written, and seals a volume before it closes Badger.
// Badger never opens a volume a second time. The package verifies the table of a sealed volume with the seal, and
// then reads the keys with Badger's package for tables and the values with plain reads.
//
// # Where Badger cannot write
//
// In three places the package appends to the two logs itself, in the same format:
//
//   - On Windows. There DB.Sync does nothing, because ristretto's msync is empty, and a mapped file can be neither
//     truncated nor removed.
//   - On a file system that cannot sync a directory, where Badger does not open.
//   - In temporary directories. No option keeps Badger from syncing, and its mappings need reserved space.
//
// # Versions of Badger
//
// The package knows the formats of Badger's logs and tables, which Badger does not promise. [CheckBadger] tries any
// version but the tested one before a store uses it.
//
// # Choice of the write path
//
// Measured in one run on two shared cores and a disk that syncs in 0.12 ms: 112 MB in blocks of 64 KiB, durable, in
// MB/s (reading back in brackets).
//
//	blocks in the tables, SyncWrites, 1 or 2 writers     113-154   (230-690)
//	blocks in the value log, SyncWrites, 1 writer        230-290   (4,000-5,200)
//	blocks in the value log, DB.Sync once a checkpoint   530-700   (4,000-5,500)
//	plain file with checksums, one fsync                 740-930
//
// SyncWrites also hides errors: if the value log cannot be synced, Badger logs that and reports success. DB.Sync skips
// all memtables but the last, which does not matter because a volume has only one.
//
// # Page cache
//
// Durable values are removed from the page cache. They are read again only after a failure, and would displace files
// that other programs read. For the same reason at most 32 MiB wait to become durable.
package volume
