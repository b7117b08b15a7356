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
// The verbs, by purpose:
//
//	in and out     Read, Write, Through
//	each record    Map, Filter, FilterMap, FlatMap, TryMap, Retime, Branch, Union
//	services       Call, CallBatch
//	side inputs    Lookup, LookupWith, Refresh, Share, Consult
//	each key       KeyBy, KeepKey, Rolling, Top, Improving, Dedupe
//	own code       Process, Connect, OutputOf
//	in order       Sort, Over, and Find of package pattern
//	windows        Window, WindowAll, Combine, Aggregate, AggregateEarly, Late
//	joins          Join and CoGroup (by window), Within (by interval), AsOf (by version),
//	               Attach (one to many), Match (many to many)
//	tables         Upsert, Fold, WindowTable, TableOf
//	on tables      MapRows, Regroup, JoinTables, JoinBy, Rank, Serve
//	release        Latest, at each checkpoint or at the end
//	distribution   Rebalance, Broadcast
//
// The arguments of a verb are the stream, the step's name, the function or
// aggregate to apply, and options, in this order. Checkpoints, metrics, errors
// and logs identify the step by its name.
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
//
// Other changes that give stored state another meaning are refused: another
// type of key, kind or size of window, a larger allowed lateness, an aggregate
// with another Name, another n of Top, a removed state. The command plan with
// -state DIR checks this in advance. The flag -drop-state discards state that the
// flow cannot use. A step that makes a table from others is not refused, but rebuilt
// from their stored rows.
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
// Package actors runs flows; a program usually calls it through cluster.Main.
package dataflow
