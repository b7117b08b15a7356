// Package postgres reads and writes the tables of PostgreSQL. It is a Go module of its own.
//
// A [Database] says how to connect. [Follow] reads its changes, of which [ReadTable], [ReadEvents] and [ReadChanges]
// choose tables. [Write] and [WriteTable] are sinks, and [Lookup] finds a row for each record. [Blobs] keeps the
// checkpoints of a flow in a database.
//
// # Rows
//
// A row is a struct. Each exported field is a column, and the fields of embedded structs count as its own. A field
// matches the column whose name differs from its own only in case and underscores, so CustomerID matches customer_id.
// The tag `db:"name"` gives the exact name instead, and `db:"-"` leaves a field out.
//
// Names of tables are as in SQL: orders, sales.orders, or "Orders" with its quotes.
//
// In a source, a scanner gets the value that pgx gives it through database/sql. If it fails, it gets bytes in place of
// a string, or the reverse. A [Change] has no Before in a partition without REPLICA IDENTITY FULL, nor for a row of a
// partitioned table with NULL in all columns outside its key.
//
// In a sink, a text column takes all but slices, maps and structs. A []byte is the text of any type but bytea. For
// bytea, a string is the bytes, unless it is \x and pairs of hexadecimal digits. pgtype.Range, pgtype.Multirange,
// pgtype.Array, net.IPNet and net.HardwareAddr go to the built-in types that pgx writes them to. For [WriteTable], a
// column that is GENERATED ALWAYS AS IDENTITY can have a field only in the key, and a table with only keys has the row
// struct{}.
//
// # Harmless migrations
//
// A source continues without reading its table again after these changes:
//   - A column without a field is added, changed or dropped.
//   - A varchar gets longer or becomes text or citext, a numeric gets wider, or a type becomes a domain or the reverse,
//     if the server does not rewrite the table. So may timestamp become timestamptz or the reverse, for a time.Time.
//   - A column is renamed, if its field keeps its name and gets the tag `db:"new"`, and no column takes the old name.
//   - CREATE TABLE … PARTITION OF, if the partition logs the key of its table.
//   - VACUUM FULL or CLUSTER, if the table has a TOAST table, or each column with a field has kept its default or is as
//     it was created.
//
// [WriteTable] needs no fill after a table or column is renamed, or a field is removed.
//
// # Snapshots and slots
//
// The tables of [ReadTable] are read first, and otherwise the order is that of the flow. While a table is locked, later
// ones go first. The source reads ranges of at most 4 MiB by the key's index, each in a transaction of less than a
// second. It catches up with the changes between two ranges, so a flow that cannot keep up reads none. Its memory does
// not depend on the size of a transaction.
//
// A replica identity with descending columns or a special operator class makes the server sort for each range, which is
// slow. Keys other than integers and UUIDs cost a query for each batch of changes during the first snapshot.
//
// Writes to other tables and databases move the slot, too. In pg_stat_replication, flush_lsn and replay_lsn are the
// flow's latest commit. flush_lsn is NULL if synchronous_standby_names could mean the flow, because the database's
// transactions would then wait for the flow's commits.
//
// The gauge lag_seconds is 0 while the reader is within about two seconds. The latency since arrival counts from each
// commit, and leaves out snapshots. The counters rereads and gaps count those events, and swept of the step NAME/rows
// counts the rows that a reread deletes.
//
// # Divided transactions
//
// A transaction is divided if it keeps a checkpoint waiting for longer than [MaxTransactionWait], or if [ReadTable]
// clears a table of over 250,000 rows in portions, as after TRUNCATE. The counter divided counts such checkpoints.
// Tables are held back at them, so only streams and raw updates show a part of a transaction.
//
// # Commits
//
// The sinks of a database share one connection, and turn synchronous_commit on if it is off. Each opens another while
// it starts or spills, or to ask about a slow request. A sink that gets many rows asks for earlier checkpoints.
//
// A transaction deletes, and then inserts in the order of the sinks. Deletions from tables that a foreign key refers to
// come last, in reverse order. Deferrable constraints are checked at the end. A record that conflicts with another row
// is tried again after the rest of its commit, up to 8 MiB or 16,000 records. An error that occurs without records,
// or that a trigger gets for a missing object or privilege, stops the flow whatever dataflow.OnRefused says.
//
// If a proxy keeps a dead connection open, the transaction is repeated when its session has ended or has been idle for
// three minutes. If a process freezes in a commit, the next attempt ends its session and its stream.
//
// flyball_ledger has one row for each [Write] and two for each [WriteTable] of a state directory. They may be deleted
// when that directory is gone. flyball_spill holds the records that exceed the outbox's memory, and the keys of a fill
// with [DeleteOthers]. Such a fill deletes the other rows in its last transaction; the counter swept_rows counts them.
// Fills resume after a crash. Records from before a fill that the table no longer takes do not stop the flow. If an old
// row holds a unique value that a new row needs, the new one is refused: delete the old row by hand.
//
// A target that moves to another schema or database has no ledger, as after a restore. For Write, rename the step.
//
// If a run ends just before a fill's transaction, and the next one needs another fill, DeleteOthers first completes the
// earlier one. It skips that fill if the table refuses a part of it, or is no longer the target. Records of other sinks
// may refer to the skipped rows. If the database refuses such a record, the skipped rows are added to the old ones.
//
// A small commit takes 5 round trips with Write and 6 with WriteTable, and one flush of the server's log. Each further
// sink with output adds 2 or 3. Deletions and keys that a column may merge add a few. Without output there is no
// transaction, even if the flow reads the same database.
//
// # Other states of a job
//
// Each process of a running flow has one more connection to each database. It holds advisory locks, which show that the
// state runs, and looks for other states of the job every five seconds. It writes nothing. A state that has lost this
// connection shows only by its slots until it has connected again. Behind a proxy, a flow that only writes renews
// a row of the ledger instead.
//
// Unnamed runs with other parameters may share a table, with a warning, unless it has [DeleteOthers]. A job of another
// name starts, but the table's other writers get a warning if it has DeleteOthers.
//
// # Keys that a column merges
//
// A column may take different keys for equal, as citext does, or a type that rounds. When ann replaces Ann, the row
// stays and gets the new spelling. Only that spelling deletes it.
//
// If the flow has both keys at once, they share a row: either may win, and deleting one may remove it. The sink warns,
// and counts merged_keys. A rounded key may meet an earlier one unnoticed, so the sink also warns of those, and counts
// altered_keys.
//
// # Lookups
//
// For a view, [Lookup] needs the Key of its [Index]. A key that is no value of its column has no row. If the column
// gets a wider type, the flow restarts at the first key that needs it. A query without an answer is sent again after 30
// seconds. The step has the counters queries and cache_hits, and the gauge cache_bytes.
package postgres
