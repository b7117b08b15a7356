package operator

import "reflect"

// A Sharer is an operator that does not change the batches of its input, and releases each before Process returns nil.
// So it needs no copy of a batch that other steps get after it.
type Sharer interface{ LeavesInput() }

// Share returns b for a [Sharer]. The next call of Release has no effect.
func Share(b Batch) Batch {
	(*header)(reflect.ValueOf(b).UnsafePointer()).shared = true
	return b
}
