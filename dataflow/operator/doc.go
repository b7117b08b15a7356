// Package operator defines the interfaces between the steps of a flow and the
// engine that runs them: batches of records, operators that process batches, and
// sources and sinks.
//
// The main types:
//
//   - [Records] and [Keyed] are the batches that travel between steps. They come
//     from a [Pool] and return to it. [Batch] is the interface of both.
//   - A [View] shows batches without their types, to operators that are compiled once.
//   - [Operator] does the work of one step in one subtask. Process takes a batch
//     and emits others to an [Outbox]. An operator with more needs also implements
//     [Opener], [Watermarker], [Barrierer], [Holder], [Deferrer], [Finisher] or [Alarm].
//   - [Runtime] gives an operator its state and tells it which subtask it is.
//   - [Source], [Split] and [Reader] read records. An [Intake] takes the records
//     from a reader and sets aside input that is not a valid record.
//   - [Sink], [Writer] and [Prepared] write records, in two phases.
//   - [Link] encodes batches as frames for another process and decodes them. The
//     records of a decoded frame share memory; see [Borrower].
//
// A complete operator that passes on all records:
//
//	type pass struct{}
//
//	func (pass) Process(_ int, b operator.Batch, out operator.Outbox) error {
//		return out.Emit(0, b)
//	}
//
// # Optional interfaces of connectors
//
// The engine looks for these interfaces with [As]:
//
//   - source: [Buffered], [CachedLister], [Catcher], [Checker], [Committer], [Describer], [Endless], [Forgetter],
//     [Keeper], [Loader], [Located], [Omitter], [Pacer], [Poller], [Pruner], [Redeliverer], [Rereader], [Reserver],
//     [ResourceReader], [Restorer], [Resumer], [Rewinder], [SplitDescriber], [Starter], [TableLoader], [Unordered],
//     [Verifier]
//   - reader: [Acknowledger], [Advancer], [Awaiter], [Continuer], [Reopener], [Urger], [WatermarkHolder], and a
//     method Origin() Origin
//   - sink: [Backlogger], [Buffered], [Checker], [Claimer], [CommitCoster], [Describer], [Expirer], [Forgetter],
//     [GroupCommitter], [GroupMember], [Keeper], [Ledgered], [Located], [Progressor], [Repeater], [ResourceWriter],
//     [Sharded], [Starter], [TokenChecker]
//   - writer: [BarrierPreparer], [Filler]
//   - transaction: [Remainder]
//   - format: [Checker], [Starter], and format.Checker
//   - destination: outbox.Headed, outbox.Store, and the interfaces of a sink
//
// A method that almost implements one is never called, and the flow warns of it. To let the compiler check, write
//
//	var _ operator.Committer = (*source)(nil)
//
// Such a method may have a wrong signature, a misspelled name, or a pointer receiver although you pass a value. It may
// also be on the reader instead of the source, or behind a wrapper that lacks Unwrap. To hide such methods on purpose,
// let Unwrap return nil. The commands plan and submit show the warnings for sources and sinks; the others are logged
// when the flow runs. A connector that combines several others gets no warning, and neither does a wrapper whose field
// has a concrete type.
//
// # Guarantees
//
// Only one goroutine at a time calls an operator, so an operator needs no locks.
//
// A batch has one owner at a time. The owner must emit the batch, pass it on or
// release it.
//
// A watermark reaches an operator after all records that came before it on the same
// channel.
//
// The engine has the goroutines, clocks, credits, checkpoints and disks.
package operator
