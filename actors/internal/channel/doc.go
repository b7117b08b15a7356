// Package channel carries batches and marks from one task to another, on one host or over the network.
//
//   - A channel has two ends: [Out] belongs to the sending task, [In] to the receiving task. Tasks use
//     them in the same way whether or not the other end is on the same host, and ask about that only for speed.
//   - A [Delivery] is a message to the receiver: a batch, which takes credit, a [Mark], which takes none, or
//     a batch with the watermark behind it.
//   - [CreditUpdates] collect the credit updates for another host.
//
// The sender reserves credit and sends a batch. The receiver processes it and releases the credit:
//
//	if out.ReserveCredit(bytes) {
//		err := out.SendBatch(batch, bytes, arrival, watermark)
//	}
//
//	batch, err := in.Decode(&delivery)
//	in.ReleaseCredit(delivery.Bytes)
//
// # Guarantees
//
// Items arrive once and in order. The batches in flight exceed the window of the receiver by at most one
// batch. A sender that waits for credit is woken. Between hosts, both ends exchange absolute counts, so a
// missing item or a batch without credit is an error that names the channel.
//
// Package governor chooses the windows, and package governor/credit has their arithmetic.
//
// The package belongs to the engine: programs do not import it.
package channel
