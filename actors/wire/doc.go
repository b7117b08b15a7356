// Package wire (engine only; do not import) defines the data that the hosts of a job exchange and the interface of the
// network between them.
//
// The main types:
//
//   - A [Frame] is one item of a channel between two tasks: a batch, or a mark such as a checkpoint barrier.
//   - A [Network] connects hosts. Package cluster/link implements it over TCP, and package wiretest/fabric within one
//     process, for tests.
//   - A [Peer] sends to another host.
//   - A [Receiver] handles everything that other hosts send.
//
// To send a batch to another host:
//
//	peer := network.Peer("b")
//	body, err := codec.Append(wire.Body(size), records)
//	peer.SendFrame(wire.Frame{
//		Kind: wire.Batch, Job: job, Generation: 3, Channel: 7, Sequence: 1, Charge: 4096, Body: body,
//	})
//
// At the other host, after the frame has been decoded:
//
//	wire.Release(f.Body)
//
// # Guarantees
//
// Frames and messages arrive in order, complete and once. Otherwise the receiver loses the peer; see [Watcher].
//
// The methods of a Peer do not block, and those of a Receiver must not. The queues between them stay short because
// tasks send batches only while they have credit.
//
// # Elsewhere
//
// Package dataflow/codec/column encodes batches, package actors/message defines messages, and package governor/credit
// decides when a task may send.
package wire
