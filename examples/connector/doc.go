// Package connector shows how to write a source and a sink outside of Flyball: a source that reads
// the binary logs of instruments, a transactional sink that writes reports to files, and a driver
// for a queue. docs/connectors/custom.md explains them.
//
// # Extending the source
//
//   - [operator.Endless] says that splits never end, not even with io.EOF.
//   - [operator.CachedLister] is for an [operator.Poller] whose Splits may return an earlier listing.
//   - [operator.SplitDescriber] names splits and offsets for the console. Offsets that are text are printed as
//     such.
//   - [operator.Reserver] describes a resource that stays behind if the step is removed.
//   - [operator.Acknowledger] acknowledges on the connection that reads. Committed may run on another machine.
//   - [operator.Urger] and [operator.Pacer] ask for early checkpoints, for senders that wait.
//   - [operator.WatermarkHolder] keeps event time back while records may return out of order.
//   - [operator.Continuer] keeps the records of a transaction in one checkpoint.
//   - [operator.Advancer] moves event time on quiet input.
//   - [operator.Intake.Arrived] reports when records reached the service, for the latency since arrival.
//   - A reader's method Origin adds the position to input that it refuses.
//
// Read may return without a record if it has moved the offset.
//
// Without [operator.Checker], a refusal comes after the run has taken over its bucket. If the flow has changed or
// goes back, the engine opens each unfinished split of such a source before sinks recover, reads for up to two
// seconds, and discards the records.
//
// # Extending the sink
//
//   - [operator.Sharded] spares writers with destinations of their own from waiting for each other when keys move.
//   - [operator.Expirer] is for a service that aborts transactions after a time.
//   - [operator.Repeater] is for a service that may show an interrupted commit twice.
//   - [operator.ResourceWriter] keeps two steps from writing to one place.
//   - [operator.Located] is for output that is local to a machine.
//   - [operator.Remainder] reduces what a bucket keeps of the tokens of an [operator.BarrierPreparer]. A later run
//     may commit such a token again, even after later ones.
//   - [dataflow.Through] adds a sink whose writers also emit records.
//
// If requests have a fixed cost, collect records over several calls of Write, and send the rest in Persist. Batches
// begin with one record, and grow if that hardly lengthens the call.
//
// Package dataflow/durable changes files so that they survive a power cut, and dataflow/watch reports changes of
// files.
package connector
