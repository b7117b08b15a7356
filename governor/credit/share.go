package credit

import (
	"math/bits"

	"github.com/flyball-stream/flyball/governor"
)

const (
	// sharedWindows is the number of whole windows that the inputs of one task have together.
	sharedWindows = 8
	// sharedBatches is the number of whole batches that a task fills for the channels of one edge together.
	sharedBatches = 16
	// maxHalvings limits how often batches are halved for that. Smaller ones would cost more to send than to fill.
	maxHalvings = 4
)

// BatchBytes returns the size of a batch on an edge that connects each of some senders with each of some receivers.
// Whole is the usual size. If both are many, batches are smaller, so that their memory grows with the number of tasks
// and not with that of channels.
func BatchBytes(whole, senders, receivers int) int {
	return whole >> min(maxHalvings, bits.Len(uint(max(0, min(senders, receivers)-1)/sharedBatches)))
}

// Share returns the bytes of each window of a task with some input channels. They share
// one budget, but each keeps the bytes of a batch, so that none waits for another one.
func Share(w governor.Window, inputs, batchBytes int) int {
	return min(w.Bytes, max(batchBytes, sharedWindows*w.Bytes/max(1, inputs)))
}
