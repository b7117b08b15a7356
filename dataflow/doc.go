// Package dataflow defines flows: typed streams, keys, windows, state, sources
// and sinks, written as one named step a line.
//
// The main types:
//
//   - [Flow] is a named program, made by [Define]. [Graph] collects its steps.
//   - [Stream], [Keyed] and [Windowed] are the stages of a flow. Only keyed
//     streams can hold state, and only windowed streams can be aggregated by
//     window. The compiler checks this.
//   - [Processor] is your own code for a keyed stream. It keeps state in
//     [Value], [List], [MapState] and [SortedMap] handles and sets timers on its
//     [Context].
//   - [Table] is a stream of updates to the rows of a table. Each update has the
//     old and the new value of its row.
//   - [Source] and [Sink] read and write records. Connectors such as
//     dataflow/file wrap them in verbs of their own.
//   - [Guarantee] is the promise that a flow makes about its output.
//   - [OnError] decides about input that cannot be read as a record. A
//     [DeadLetter] describes one piece of such input.
//
// A complete word count:
//
//	var WordCount = dataflow.Define("wordcount", dataflow.ExactlyOnce,
//		func(g *dataflow.Graph, p Paths) {
//			lines := file.ReadLines(g, "lines", p.In)
//			words := dataflow.FlatMap(lines, "split", strings.FieldsSeq)
//			byWord := dataflow.KeyBy(words, "by-word", strings.ToLower)
//			counts := dataflow.Rolling(byWord, "count", agg.Count[string]())
//			file.WriteJSON(counts, "out", p.Out)
//		})
//
// # Verbs
//
// The arguments of a verb are the stream, the step's name, the function or
// aggregate to apply, and options, in this order. Checkpoints, metrics, errors
// and logs identify the step by its name.
//
// Read and write:
//
//   - [Read] adds a source.
//   - [Write] adds a sink.
//   - [Through] adds a sink that also emits records, such as receipts.
//
// Transform records:
//
//   - [Map] turns each record into another.
//   - [Filter] keeps the records that pass a test.
//   - [FilterMap] maps and filters in one step.
//   - [FlatMap] turns each record into any number of records.
//   - [TryMap] maps records, and sends failures to a second stream.
//   - [Retime] sets each record's event time.
//   - [Branch] splits a stream by conditions.
//   - [Union] merges streams of one type.
//   - [Rebalance] spreads records evenly over the next step's subtasks.
//   - [Broadcast] copies each record to all of the next step's subtasks.
//
// Enrich records:
//
//   - [Call] calls a service for each record, concurrently, and keeps the order.
//   - [CallBatch] does the same with several records in each request.
//   - [Lookup] finds each record's row in an in-memory table.
//   - [LookupWith] is [Lookup] with options.
//   - [Refresh] reloads a lookup table periodically.
//   - [Share] lets [Lookup] use a table that changes.
//   - [Consult] shows your function each record with a whole table, such as rules.
//
// Keep state for each key:
//
//   - [KeyBy] groups records by a key.
//   - [KeepKey] restores the key after a keyed step, without moving records.
//   - [Rolling] emits a running aggregate after each record.
//   - [Top] keeps the n greatest records, and emits changes of rank.
//   - [Improving] passes a record if it beats all earlier ones.
//   - [Dedupe] passes a key's first record, and drops repeats for a time.
//   - [Latest] thins out updates by releasing only each key's last record.
//   - [Process] runs your own code with state and timers.
//   - [Connect] is [Process] for two streams.
//   - [OutputOf] returns a processor's side output.
//
// Aggregate by window:
//
//   - [Window] divides a keyed stream into windows of time.
//   - [WindowAll] does the same for a stream without keys.
//   - [Aggregate] emits a result for each key when its window closes.
//   - [AggregateEarly] also emits results while the window is open.
//   - [Combine] pre-aggregates records before they travel to their key's subtask.
//   - [Late] returns the records that came too late for their window.
//
// Join streams:
//
//   - [Join] pairs records with the same key and window.
//   - [CoGroup] gives your function both sides' records for each key and window.
//   - [Within] pairs records that are close in event time (interval join).
//   - [AsOf] joins each record with a table's row at that time (temporal join).
//   - [Attach] joins one record to many, whenever they arrive.
//   - [Match] joins many records to many, whenever they arrive.
//
// Process in order (for sequences, see package pattern):
//
//   - [Sort] emits each key's records in order of event time.
//   - [Over] aggregates each record with those before it, as in a moving average.
//
// Maintain tables:
//
//   - [Upsert] makes a table of each key's last record.
//   - [Fold] makes a table of each key's aggregate.
//   - [WindowTable] makes a table of the results of [AggregateEarly].
//   - [TableOf] makes a table of updates that your own step emits.
//   - [MapRows] maps and filters rows.
//   - [Regroup] aggregates rows by another key.
//   - [JoinTables] joins two tables on their keys.
//   - [JoinBy] joins two tables on a foreign key.
//   - [JoinOn] does so if the foreign key depends on the row's key.
//   - [Rank] keeps the first n rows of each group.
//   - [Serve] lets clients look up and watch rows over HTTP, and with [Listable] list them.
//   - [Publish] gives your own sink only the complete results of a table.
//
// # Event time and order
//
// [EventTime] tells a source how to find the event time of a record. [Idle]
// excludes silent splits from the watermark, and with [Advance] the clock moves it on.
// Splits and sources are read at most [MaxDrift] apart. A step that holds records back,
// as [Latest] does, also holds back the watermark, so the records are not late when the
// step releases them.
//
// Records of one split stay in order up to the first step that redistributes
// them. If a later step depends on the order, building the flow gives a warning.
// [AnyOrder] declares that a step does not depend on the order.
//
// # Stored types
//
// Keys, state and accumulators are stored in checkpoints, and records are sent
// between processes. Their types may consist of booleans, numbers, strings,
// time.Time, arrays, slices, maps, pointers and structs. Interfaces, functions,
// channels, uintptr and unsafe.Pointer are refused. [KeyBy] has further rules for keys.
//
// All fields of a struct are stored, also unexported ones, except those with the tag
// `flyball:"-"`. A type encodes itself if its pointer implements
// encoding.BinaryMarshaler and encoding.BinaryUnmarshaler.
//
// A time keeps its instant and its offset from UTC, but not the name and the rules of
// its Location. Two pointers to one variable come back as pointers to two copies.
//
// # Changing a flow
//
// A changed flow resumes from a checkpoint of the previous version if the stored
// state still has the same meaning. Steps may be added, moved and connected
// differently, and the parallelism may change. Renames and removals must be
// declared. Otherwise the checkpoint is refused before anything runs:
//
//	a renamed step                    Alias("old"), ReadAlias for a source
//	a renamed field                   the tag `flyball:"Old"`
//	a field replaced by another one   _ struct{} `flyball:"gone=Old"`
//	a removed step with state         Removed(g, "old")
//
// Other changes that give stored state another meaning are refused: another
// type of key, kind or size of window, a larger allowed lateness, an aggregate
// with another Name, another n of Top, a removed state. The command plan with
// -state DIR checks this in advance. The flag -drop-state discards state that the
// flow cannot use; [Reset] empties one step. A step that makes a table from others
// is not refused, but rebuilt from their stored rows.
//
// A changed function is not detected, and the state that the old one has made
// stays. To rebuild or discard that state, give the step another [Version].
//
// # Guarantees
//
// Building a flow does not panic on mistakes. It reports all of them at once, each
// with the line of the flow's source code. No records are processed while a flow is
// built.
//
// Subtasks run concurrently and call the same functions, so a function passed to a
// step must not change anything that it shares. Its result must depend only on its
// arguments. A panic in it becomes an error that names the step and the record.
//
// A program runs its flow with cluster.Main, and a service with cluster.Start.
package dataflow
