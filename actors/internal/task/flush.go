package task

import (
	"math"
	"slices"

	"github.com/flyball-stream/flyball/actors/internal/channel"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A batch that is not full leaves at the host's next tick, or sooner if waiting would gain nothing: the task has no more
// input, and the receiver no more work. Under load neither holds, so batches fill. A full batch of input says that more
// will follow, even if none waits. Without that rule, a task that is faster than its sender would split each batch over
// all its channels.

const (
	// idleBatches is the number of batches in flight from which on a receiver has work waiting.
	idleBatches = 2
	// spareCPUShare is the use of the process's CPUs up to which small batches take time from nothing else.
	spareCPUShare = 0.75
)

// isShort reports whether a batch has fewer records than a full one, and not because they are large. A single record
// always counts as short: a task takes no more at first, and stays there for long if input is rare.
func isShort(records, full, bytes, fullBytes int) bool {
	return records < max(full, 2) && bytes < fullBytes/2
}

// isShort is the same for a batch of a reader. It does not measure one that is full by the number of its records.
func (f *fetched) isShort() bool {
	n := f.Batch.Len()
	b, ok := f.Batch.(interface{ Full() bool })
	return n < max(f.Most, 2) && !(ok && b.Full()) && isShort(n, f.Most, f.Batch.Bytes(), operator.BatchBytes)
}

// sendsAtOnce reports whether the task should not wait for its batches to fill.
func (t *Task) sendsAtOnce() bool {
	e := t.env
	return t.isDrained && e.SendsWhenIdle && t.isRunning() && t.chain.hasUnsent() && !t.hasWaitingRecords() &&
		math.Float64frombits(e.Conditions.CPUShare.Load()) <= spareCPUShare
}

// flushIdle sends the records and watermarks that wait for idle receivers. It does not wait for credit.
func (c *chain) flushIdle() error {
	for n, o := range c.outputs {
		if len(o.joined) > 0 && slices.Contains(c.outputs[:n], o.joined[0]) {
			continue // the edges to a join are flushed together, in the order of its inputs
		}
		if err := o.flushIdle(); err != nil {
			return err
		}
	}
	for _, o := range c.outputs {
		o.hasUnsent = o.hasUnsent && o.holdsAny()
	}
	return nil
}

// flushIdle flushes each channel that is idle in this output buffer and in all joined ones.
func (o *outputBuffer) flushIdle() error {
	for i := range o.channels {
		if !o.isIdle(i) || slices.ContainsFunc(o.joined, func(other *outputBuffer) bool { return !other.isIdle(i) }) {
			continue
		}
		if err := o.flushChannel(i); err != nil {
			return err
		}
		for _, other := range o.joined {
			if err := other.flushChannel(i); err != nil {
				return err
			}
		}
	}
	return nil
}

// isIdle reports whether the buffer of a channel can leave at once, for a receiver that would otherwise run out of work.
// A slow receiver gains from each record that joins a batch while it works.
func (o *outputBuffer) isIdle(i int) bool {
	c, waiting := o.channels[i], o.waiting(i)
	if waiting == 0 {
		return true
	}
	flying := c.InFlight().Batches
	return waiting <= c.MaxRecords() && c.HasCredit() && (flying == 0 || flying < idleBatches && !o.isSlow)
}

// holdsAny reports whether a record or a watermark waits for any channel.
func (o *outputBuffer) holdsAny() bool {
	for i := range o.channels {
		if o.waiting(i) > 0 || o.pending[i].Kind != channel.NoMark {
			return true
		}
	}
	return false
}
