// Package file reads flows from files and writes them to files: lines, CSV and JSON lines, plain or
// compressed with gzip or zstd.
//
//   - [ReadLines], [ReadCSV], [ReadJSON] and [ReadFunc] are sources. They take the options of this
//     package, such as [Follow] and [Splits], and those of package dataflow, such as EventTime.
//   - [TryReadCSV] and [TryReadJSON] also return a stream of the lines that are not records.
//   - [SideCSV] and [SideJSON] are tables for dataflow.Lookup.
//   - [WriteLines], [WriteCSV] and [WriteJSON] are sinks, with options such as [Compress].
//     [WriteJSONTo] writes a directory for each partition.
//   - [ReadFormat] and [WriteFormat] take any format of whole files. The sections on reading
//     describe the other sources.
//
// A flow that reads the flights of a year and writes their delays by the hour:
//
//	flights := file.ReadCSV(g, "flights", "data/2001-*.csv.gz",
//		dataflow.EventTime(departed, time.Hour))
//	...
//	file.WriteJSON(delays, "delays", "out/delays")
//
// # Reading
//
// A path is a file, a pattern or a directory. Hidden files, whose names begin with a dot, are read
// only if the path is the file, or a pattern with a dot in that place. Likewise, the path must ask
// for a directory with uncommitted files: _temporary, _staging, _tmp, _task_tmp, __magic or
// _impala_insert_staging, also with a suffix such as -1. Below a directory, symbolic
// links to directories are not followed, and entries such as pipes are skipped. An entry that
// cannot be inspected, such as a directory without permission or a dangling link, is an error.
//
// One reader reads a file, whatever its size and the parallelism. So the records of a file stay in
// order up to the first step that redistributes them. Several files are read at the same time, and
// the order between their records is unspecified. [Splits] cuts plain files at line ends into
// pieces for several subtasks, which gives up the order.
//
// Files are listed by name. With event times, files are read in the order of their first records,
// at most dataflow.MaxDrift apart.
//
// A file is read up to the size that it had when the splits were listed. Lines that are appended
// later do no harm, and are not read. Files that appear later are not read either. To read them, use
// [Follow].
//
// A checkpoint contains the size of each file and hashes of its first and last 4 KiB. If a file was
// cut, replaced or removed, the flow fails when it resumes reading the file.
//
// When a flow resumes, it logs each file that has appeared, grown or changed since the listing, even
// one that was read to its end, and counts it as the step's "unlisted". It notices a change in the
// middle by a hash of the whole file, for those of the first 16 files that have up to 8 MiB, and by
// the modification time for all others.
//
// To resume in a compressed file, the file is decompressed from its start, at some hundred MB/s for
// gzip. So large compressed files make restarts slow.
//
// [Position] stores a record's place in the record: the number of its file and the offset of its
// line. The place is a unique key, and an order that does not depend on how the files were read.
//
// A flow warns of a struct whose fields JSON cannot see, and of fields that none of the first thousand records
// sets. A pointer, or a field with omitempty, gets that warning only if the input has a similar key, such as user
// for UserID. So do all fields in format.JSON and format.JSONLines, because their connectors may set fields, too.
//
// # Lines that are not records
//
// Lines end in \n or \r\n, and a byte order mark is skipped. If the first line of CSV ends in a lone
// \r, the others may too. Lines and CSV may contain bytes that are not UTF-8, unless [Encoding] names
// their encoding. JSON cannot contain such bytes: [WriteJSON] refuses a record with them, because two
// keys could become the same.
//
// These lines are not records. By default the flow fails; [dataflow.OnError] sets another policy:
//
//   - A line above 1 MiB, see [MaxLine]. Its dead letter has the first 4 KiB.
//   - A line with a NUL byte, such as a hole that a crash has left.
//   - A CSV row with other columns than the header, or with a misplaced or missing closing quote.
//     If a quote is not closed properly within the limit for a line, only the first line of the row
//     is refused, and reading continues with the next one. In a followed file and in standard
//     input, the source waits three seconds for the closing quote, unless it has [MultiLine].
//   - A CSV row with a line end between quotes, with all its lines, unless [MultiLine] allows it.
//     With [Splits], each piece that has a part of the row refuses that part.
//   - A line that repeats the header; see [SkipRepeatedHeaders].
//   - A line that cannot be parsed, or with an ambiguous number, date or time zone.
//   - A line of JSON that is null, or that has bytes in a field which are not UTF-8.
//   - A line of JSON that is nested more than 10,000 levels deep.
//
// The flow always fails for a header that does not fit, a second header with the columns in another
// order, a compressed file that is cut off, JSON that begins with an array or an indented value, and
// a file that begins like another format, such as xz, tar or Parquet.
// Decompress(Plain) accepts any bytes, including NUL.
//
// # Tables
//
// A file whose rows fit into memory can be a table for dataflow.Lookup:
//
//	airports := file.SideCSV("data/airports.csv", func(a Airport) string { return a.Code })
//	named := dataflow.Lookup(flights, "name-airport", airports, origin, withName)
//
// Every subtask reads the table when it opens, at the start and at every restart. The table is not
// part of checkpoints, so a restart uses the current content of the file. A missing file, a line
// that is not a record and a duplicate key fail the flow; the error names the place.
//
// # Following
//
// With [Follow] the source reads files as they grow and as they appear, and the flow never ends. A
// line is a record once its line end was written. While no file has a record, the command why shows
// what the source waits for. If there is no file at the start, the source logs a warning.
//
// Followed CSV must have no title above its header.
//
// A followed file is identified by its inode, its creation time if the file system has one, and its
// first record. Each read compares the first 4 KiB and the bytes before the position to check that
// the file still has the text that was read. So files may be rotated several times a second,
// however far the flow lags behind:
//
//   - If a file is renamed and created again, as by logrotate, the source reads the old file until
//     it is removed or has been silent for some seconds, see [Settle]. If the old file is
//     compressed meanwhile, the source reads the rest from the compressed file.
//   - If a file is copied and emptied, as by logrotate's copytruncate, the source reads the rest
//     from the copy, even if that is compressed. The copy must be in the same directory, and its
//     name must begin like the name of the file, up to the extension. Text that the writer appends
//     between copying and emptying is lost for every reader.
//   - If a file is removed, or a link now leads to another file, the source reads the old file to
//     its end.
//   - If a copy takes the place of a file, as from a backup, rsync or an editor, reading continues.
//     A copy in which earlier lines differ is read from the start, with a warning.
//   - If a file is written over in place, its new text is read from the start.
//
// If text is gone before it was read, and no copy appears within [Settle], the loss is handled by
// [dataflow.OnError]; by default the flow fails. The source logs the following, and counts each
// once as the step's "unlisted":
//
//   - a removed file that was read to its end;
//   - a compressed file that the path matches, which it skips;
//   - a file that cannot be read, which it tries again;
//   - a copy that it reads twice because it could not recognize it.
//
// A file may be rotated away before the source has seen it, within a second or while the flow is
// down. The source reads it, plain or compressed with gzip or zstd, if it is in the same directory
// under the file's name with a number or date. It logs files that are compressed in other ways. For
// files from the time while the flow was down, it uses the modification time, which compression
// keeps, to distinguish them from older ones. After a crash it does not read files that were
// rotated away before the first checkpoint.
//
// A new file that contains only the beginning of another file may become a copy of it. The source
// reads it when it differs, or when it has not grown for the time of [Settle].
//
// The source closes a file that has been silent for five minutes. Text that is written right before
// such a file is removed may be lost. Followed files use at most three quarters of the process's
// descriptors. Beyond that, silent files are closed at once.
//
// Checkpoints contain the position of each file. The source forgets the position of a file that was
// read to its end and has been missing for an hour; if the file comes back, it is read from its
// start. While a directory is empty or cannot be read, it may not be mounted, so none of its files
// is forgotten.
//
// # Writing
//
// WriteJSON(s, "hourly", "out/hourly") writes a file for each checkpoint that has records:
//
//	out/hourly-<generation>-<checkpoint>-<subtask>.jsonl
//
// The pattern hourly*.jsonl matches all of them. [Roll] gives fewer files. The generation numbers
// the attempts of the flow; on a cluster, each epoch of the job adds 4294967296 to it.
//
// Files stay open while other sinks commit between checkpoints. With [Compress] or Parquet, the flow
// has no such commits; see [operator.CommitCost].
//
// Each such commit syncs the files that have grown; Parquet and compressed files would get worse with
// each. A restart after a failure copies the open files, and publishes them up to the last commit. In
// a flow with such commits, <checkpoint> in a name counts commits, and has 13 digits.
//
// Until its checkpoint has committed, a file is hidden, as .hourly-….jsonl.pending in the directory
// .hourly.jsonl.work. A start lists only that directory, unless it goes back to an older checkpoint,
// or follows another run. The commit gives the file its name in one step.
// A visible file is complete, and the file and its name are synced to disk.
//
// The sink overwrites no file, and removes only hidden files with its own names. The hidden file
// .hourly.jsonl.owner names the flow and state directory that the output belongs to. A run of
// another flow or state directory is refused before it changes anything. Each path must have only
// one sink.
//
// With [WriteJSONTo] a function names the directory of each record:
//
//	file.WriteJSONTo(bids, "bids", "out/bids", func(b Bid) string {
//		return b.Time.UTC().Format("dt=2006-01-02/hm=15-04")
//	})
//
// This writes out/bids/dt=2015-07-15/hm=00-00/bids-<generation>-<checkpoint>-<subtask>.jsonl and so
// on. Hidden files are in no partition, so that a directory appears together with its first
// file. The files of a checkpoint appear one after another, each complete.
//
// [Partition] and [WriteJSONTo] escape % and the names that readers would skip: .a becomes %2Ea. Readers do not
// skip _name=value. If a source skips files that are named like a sink's output, it logs their directory. Rename
// that, or give it as the path of another source.
//
// A record that cannot be encoded, or whose partition has too long a name, fails the flow, unless
// [dataflow.OnRefused] drops it. No part of it is written.
//
// A restored checkpoint commits its files again, and fails if one of them was removed. So consumers
// should leave the latest files in place.
//
// A file name may have 255 bytes, including the numbers that the sink adds; the build refuses
// longer ones.
//
// # On several machines
//
// All machines that a flow runs on must see the same files at the same paths, for example on a
// network file system. Any machine may read a file, and the machine that leads the flow makes the
// written files visible. At the start, the machines compare the names and first lines of the files.
// They do not compare sizes, because files may grow meanwhile. A machine that does not see the
// directory of a sink is an error.
//
// With [ReadLocal] each machine reads its own files, such as its logs, and with [Local] each writes
// its own. Two machines must not see the same files then. The files are bound to the machine: while
// it is unavailable, the flow waits. Relative paths are relative to the directory of
// dataflow.Flow.In. Each machine reads tables itself, and they are not compared. Only a flow in one
// process can use standard input and output.
//
// # Guarantees
//
// Sources are replayable and sinks transactional, except "-", which is standard input or output.
//
// Memory is limited: 128 KiB for a source's reader, more only for longer lines; 64 KiB for a sink's
// writer, and for each transaction that is being persisted or, with partitions, each open file, see
// [OpenFiles]. For each of them gzip takes up to 1.3 MiB more, and zstd about 10 MiB. The memory
// bound of a flow includes these buffers. It includes decompression only if [Decompress] or the end
// of the path, such as *.zst, shows that files are compressed.
//
// # Not supported
//
// Files that change in other ways than by growing. For buckets and Parquet, see the packages objects and parquet.
package file
