// Package tiers (engine only; do not import) measures the places in which a flow can keep its state, with the code that
// a flow would use: tables of package state, the store of package snapshot, the spill file, replicas and buckets.
//
//   - A [Place] is a directory, a replica or a bucket. It times one [Checkpoint] with its restore, or [Misses].
//   - [Measure] takes places through checkpoints of several sizes, and returns a [Report] with a [Tier] for each.
//   - A report is written as tables, as a picture, or as JSON, which [Read] reads for package capacity.
//
// For example:
//
//	r := tiers.Measure(ctx, tiers.Survey{Places: []tiers.Place{tiers.Dir{Path: "/mnt/ssd"}}, Bytes: 1e9})
//	err := r.Write(os.Stdout)
//
// # Method
//
// An entry has an integer key, a count and 92 random bytes, which no file system can compress. One task does all the
// work. A checkpoint consists of tables of at most 16 MB that are encoded, written and restored one after the other, so
// the memory of a measurement does not grow with its size.
//
// Files are removed from the page cache before they are read. Not every system obeys, so the kernel's count of the
// bytes that it has read decides whether a result is marked as cached.
//
// # Guarantees
//
// A measurement writes and removes only below a new name of its own, so a flow may use the same directory or bucket
// meanwhile. It removes everything before it returns, also after an error or when its context has ended. It does not
// begin unless it leaves at least as much disk space free as it takes.
//
// # Reading a report
//
// A checkpoint is timed until it is durable in the tier; up to 10 MB it is the median of three. A restore from a
// bucket includes the download. Misses are timed in up to 100 MB of state, a fifth of it in memory. CPU time is that
// of the whole process, including a node's jobs. Caches of a hypervisor, a device or a server are not noticed.
//
// The column SURVIVES is inferred from the file system's type. It cannot tell whether a volume vanishes with its
// machine, or whether a device obeys a sync. A checkpoint is measured only if the disk has twice its size and 128 MiB
// free.
//
// In JSON, times are seconds. waited is the part in which the task was blocked, and queued that in which it waited
// for a CPU. After an error the command goes on with the next tier, prints what it has, and exits with 1.
//
// # Scratch files
//
// They are below .flyball-tiers-ID in a directory, and flyball-tiers-ID/ in a bucket. A later measurement of the
// place removes the files of a killed process: in a directory after a minute, and in a bucket after a day. A node
// cleans its own directory when it starts. A new flow refuses a state directory that has only such files.
package tiers
