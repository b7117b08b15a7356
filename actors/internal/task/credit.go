package task

import (
	"math"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/internal/channel"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Keys spread records unevenly over short times. A sender that waited for the first channel without credit would let
// the receivers of the others run dry. So records wait in the output buffer for their own channel, and the sender waits
// only when too many do in all, and then for any of their channels.

const (
	// waitingRecords is the number of records that may wait in an output buffer, and for each channel beyond a full
	// batch.
	waitingRecords = 4
	// slowWait is the wait for credit from which on a receiver counts as slow.
	slowWait = 2 * time.Millisecond
)

// waiting returns the number of records that wait for a channel.
func (o *outputBuffer) waiting(i int) int {
	if o.buffers[i] == nil {
		return 0
	}
	return o.buffers[i].Len()
}

// hasRoom reports whether the output buffer may take more records. A receiver that grants a single batch has other
// senders to keep it busy, and a barrier would wait for the records that all of them hold.
func (o *outputBuffer) hasRoom() bool {
	room := waitingRecords
	for i, c := range o.channels {
		room -= o.waiting(i)
		if c.Limit.Load().Batches-c.Processed.Load().Batches > 1 {
			room += c.MaxRecords() + min(c.MaxRecords(), waitingRecords)
		}
	}
	return room > 0
}

// limitInput limits the records that a source reads at a time, while the receivers grant small batches: to half a
// batch of output for each channel, and at least a whole one, without which no receiver would try a larger call. The
// source learns that they are slow only when it waits for credit, and by then it must not hold minutes of their work.
func (o *outputBuffer) limitInput(records int) int {
	granted, _ := o.granted()
	if granted >= operator.BatchSize/2 || o.received == 0 {
		return records
	}
	return min(records, o.inputFor(max(granted/2, o.channels[0].MaxRecords())))
}

// flightLimit is limitInput for a task with inputs. It returns the records that may be in flight to the task, or 0 for
// any number: those whose output the receivers would take at once.
func (o *outputBuffer) flightLimit() int {
	granted, windows := o.granted()
	if granted >= operator.BatchSize/2 || o.received == 0 {
		return 0
	}
	return o.inputFor(max(windows, 2*granted))
}

// granted returns the records that the receivers take in one batch each, and in their whole windows.
func (o *outputBuffer) granted() (batch, window int) {
	for _, c := range o.channels {
		records := c.MaxRecords()
		batch += records
		window += records * int(c.Limit.Load().Batches-c.Processed.Load().Batches)
	}
	return batch, window
}

// inputFor returns the records that the task has taken on average for some of the buffer's, which must have got one.
func (o *outputBuffer) inputFor(output int) int {
	read := float64(o.task.Meter.RecordsIn.Load())
	return max(1, int(min(1<<30, math.Ceil(float64(output)*read/float64(o.received)))))
}

// leastToFlush returns the records that are worth a credit of a channel after the linger time. A slow receiver that has
// work gets its last credit back only after a call, so that one is kept for a full batch.
func (o *outputBuffer) leastToFlush(c *channel.Out) int {
	if o.isSlow && c.InFlight().Batches > 0 && c.Limit.Load().Batches-c.Sent.Load().Batches == 1 {
		return c.MaxRecords()
	}
	return 1
}

// sendFull sends a buffer that can take no more. While it waits for a slow receiver, it goes on with the others.
func (o *outputBuffer) sendFull(i int) error {
	for c := o.channels[i]; len(o.joined) == 0 && o.isSlow && !c.HasCredit(); {
		o.starved = append(o.starved[:0], c)
		for j, other := range o.channels {
			if j == i {
				continue
			}
			if err := o.sendWithCredit(j, 1); err != nil {
				return err
			}
			if o.waiting(j) > 0 {
				o.starved = append(o.starved, other)
			}
		}
		if err := o.awaitCredit(o.starved); err != nil {
			return err
		}
		o.isSlow = true // another channel may have ended the wait
	}
	return o.flushFull(i)
}

// sendUntil sends full batches on the channels that have credit, and waits for more until isDone returns true. If
// isDone is nil, it sends all records.
func (o *outputBuffer) sendUntil(isDone func() bool) error {
	for hasWaited := false; ; hasWaited = true {
		o.starved = o.starved[:0]
		for i, c := range o.channels {
			least := c.MaxRecords()
			if isDone == nil || hasWaited && o.isSlow && c.InFlight().Batches == 0 {
				least = 1 // no more records come while the sender waits
			}
			if err := o.sendWithCredit(i, least); err != nil {
				return err
			}
			if o.waiting(i) >= least {
				o.starved = append(o.starved, c)
				c.Starved.Store(true) // for the receiver's policy, even if the sender need not wait
			}
		}
		if len(o.starved) == 0 || isDone != nil && isDone() {
			return nil
		}
		if err := o.awaitCredit(o.starved); err != nil {
			return err
		}
	}
}

// sendWithCredit sends batches of at least some records from the buffer of a channel, as long as that has credit.
func (o *outputBuffer) sendWithCredit(i, least int) error {
	c, b, n, from := o.channels[i], o.buffers[i], o.waiting(i), 0
	for n-from >= least && c.HasCredit() {
		if from == 0 && n <= c.MaxRecords() {
			return o.flushChannel(i)
		}
		part := o.shape.New()
		from = o.shape.Copy(part, b, from, c.MaxRecords())
		if err := o.send(i, part, part.Bytes(), false); err != nil {
			return err
		}
	}
	if from == 0 {
		return nil
	}

	o.buffers[i] = o.shape.New()
	if o.shape.Copy(o.buffers[i], b, from, n) < n { // the records have grown since they were measured
		o.buffers[i].Release()
		o.buffers[i] = nil
		return o.sendBuffer(i, b, from)
	}
	b.Release()
	if from == n {
		return o.flushChannel(i) // its watermark
	}
	o.advanceEarlier(i, from)
	return nil
}

// An earlierMark is a watermark that waits behind only some of the records in a buffer. Under backpressure a buffer may
// never be empty, and the latest watermark waits behind all of it.
type earlierMark struct {
	channel.Mark
	behind int // records
}

// advanceEarlier sends the earlier watermark of a channel if the records that were just sent were the last before it.
// The latest watermark then takes its place.
func (o *outputBuffer) advanceEarlier(i, sent int) {
	e, c := &o.earlier[i], o.channels[i]
	e.behind -= sent
	if e.Kind != channel.NoMark && e.behind <= 0 && c.MaySendWatermark() {
		c.SendMark(e.Mark)
		*e, o.merged[i] = earlierMark{}, arrivalSample{}
	}
	if e.Kind == channel.NoMark && o.pending[i].Kind == channel.WatermarkMark {
		*e = earlierMark{o.pending[i], o.waiting(i)}
	}
}

// awaitCredit waits until one of some channels has credit. Meanwhile the task encodes state for a checkpoint, if there
// is one.
func (o *outputBuffer) awaitCredit(channels []*channel.Out) error {
	t := o.task
	began, encoded := t.env.Clock.Mono(), t.Meter.Encode.Load()
	t.Meter.Blocked.Begin(began)
	t.Meter.Calls.Unsent.Store(o.held.n)
	for _, c := range channels {
		c.Starved.Store(true)
		c.SetEager(o.isSlow)
		c.Waited.Begin(began)
	}
	defer func() {
		took := t.env.Clock.Mono() - began
		t.Meter.Blocked.End(took - (t.Meter.Encode.Load() - encoded))
		t.Meter.Calls.Unsent.Store(0)
		for _, c := range channels {
			c.Waited.End(took)
		}
		o.isSlow = time.Duration(took) >= slowWait
	}()

	for !slices.ContainsFunc(channels, (*channel.Out).HasCredit) {
		cannotPark := func(c *channel.Out) bool { return !c.Park() }
		if t.checkpoints.encodeWhileWaiting() || slices.ContainsFunc(channels, cannotPark) {
			continue
		}
		select {
		case <-t.wake:
		case q := <-t.questions.waiting:
			t.answer(q)
		case <-t.stop:
			return operator.ErrStopped
		}
	}
	return nil
}
