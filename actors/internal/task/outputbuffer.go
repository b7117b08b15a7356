package task

import (
	"fmt"
	"sync/atomic"

	"github.com/flyball-stream/flyball/actors/internal/channel"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// An outputBuffer sends the output of a step to the tasks at the other end of an edge. It collects records into
// batches of a full size.
type outputBuffer struct {
	from     *stage // whose records it sends
	task     *Task
	edge     *plan.Edge
	shape    operator.Shape   // of the batches that it sends
	isWide   bool             // see wide.go
	channels []*channel.Out   // in the order of the receiving subtasks; only one for a forward edge
	buffers  []operator.Batch // records to be sent, by channel; nil if there are none
	pending  []channel.Mark   // watermark to be sent behind the buffer, by channel
	merged   []arrivalSample  // of the watermarks that pending stands for
	earlier  []earlierMark    // by channel

	// joined are the other output buffers of the task that lead to the same join. Their channels are in the same order.
	joined []*outputBuffer

	watermark, own operator.Timestamp // as announced
	route          []uint16           // channel of each key group, for an edge with keys
	lastChannel    int                // latest channel of a rebalancing edge
	hasUnsent      bool               // a record or a watermark waits for a flush
	isSlow         bool               // the latest wait for credit was long
	starved        []*channel.Out     // buffer of sendUntil
	flushedAt      int64              // latest flush of a wide edge, monotonic
	emitted        int64              // records in the current control period
	received       int64              // records in all
	sent           atomic.Int64       // records in all, for other goroutines
	held           heldRecords
	arrivals       arrivals // of the held records
}

func newOutputBuffer(t *Task, e *plan.Edge, channels []*channel.Out) *outputBuffer {
	o := &outputBuffer{task: t, edge: e, watermark: operator.MinTimestamp, own: operator.MinTimestamp}
	o.setChannels(channels)
	return o
}

// setChannels sets the channels and, for an edge with keys, the routes of the current assignment. No records may wait.
func (o *outputBuffer) setChannels(channels []*channel.Out) {
	o.channels, o.lastChannel = channels, 0
	bytes := o.task.batchBytes(o.edge)
	o.shape, o.isWide = operator.Smaller(o.edge.Shape, bytes), bytes < operator.BatchBytes
	if o.task.wake == nil {
		o.task.wake = make(chan struct{}, 1)
	}
	o.buffers, o.pending = make([]operator.Batch, len(channels)), make([]channel.Mark, len(channels))
	o.merged = make([]arrivalSample, len(channels))
	o.earlier = make([]earlierMark, len(channels))
	for _, c := range channels {
		if c.Wake != o.task.wake { // the receiver reads it only while the sender is parked
			c.Wake = o.task.wake
		}
	}
	if o.edge.Partitioning == plan.Hash {
		o.route = o.task.assignment.Vertices[o.edge.To.ID].Owners
	}
}

// connectJoined finds the output buffers that lead to one join, such as Connect. A join whose result does not depend on
// the order of its records, such as one of windows, has no use for the small batches that flushJoined sends.
func connectJoined(outputs []*outputBuffer, steps []*plan.Step) {
	for _, o := range outputs {
		if o.edge.Partitioning != plan.Hash || !steps[o.edge.To.Steps[0]].NeedsOrder {
			continue
		}
		for _, other := range outputs {
			if other != o && other.edge.To == o.edge.To && other.edge.Partitioning == plan.Hash {
				o.joined = append(o.joined, other)
			}
		}
	}
}

// receive distributes the records of a batch to the channels.
func (o *outputBuffer) receive(b operator.Batch) error {
	o.task.Meter.RecordsOut.Add(int64(b.Len()))
	o.emitted += int64(b.Len())
	o.received += int64(b.Len())
	o.timeReceived(b.Len())
	switch {
	case len(o.channels) == 1:
		return o.add(0, b)
	case o.edge.Partitioning == plan.Hash:
		return o.addByKey(b)
	case o.edge.Partitioning == plan.Broadcast:
		for i := range o.channels[1:] {
			if err := o.add(i+1, b.Clone()); err != nil {
				return err
			}
		}
		return o.add(0, b)
	}
	return o.deal(b)
}

// deal gives a batch to the next channel of a rebalancing edge. If that takes less at a time, the channels take turns
// with its parts. These are equal, because a small last part might always go to the same channels.
func (o *outputBuffer) deal(b operator.Batch) error {
	for from := 0; from < b.Len(); {
		o.lastChannel = (o.lastChannel + 1) % len(o.channels)
		most := o.channels[o.lastChannel].MaxRecords()
		if from == 0 && b.Len() <= most {
			return o.add(o.lastChannel, b)
		}
		part, left := o.shape.New(), b.Len()-from
		parts := (left + most - 1) / most
		from = o.shape.Copy(part, b, from, (left+parts-1)/parts)
		if err := o.add(o.lastChannel, part); err != nil {
			return err
		}
	}
	b.Release()
	return nil
}

// add adds a batch to the buffer of a channel. It sends the batch without a copy if no records wait before it
// and it has at least half as many records as the channel takes at once, but not more.
func (o *outputBuffer) add(i int, b operator.Batch) error {
	maxRecords := o.channels[i].MaxRecords()
	if n := b.Len(); o.buffers[i] == nil && !o.isWide && n >= maxRecords/2 && n <= maxRecords {
		if bytes := b.Bytes(); bytes <= operator.BatchBytes {
			if err := o.flushJoined(i); err != nil {
				return err
			}
			return o.send(i, b, bytes, false)
		}
	}

	o.hasUnsent = true
	for from := 0; from < b.Len(); {
		if o.buffers[i] == nil {
			o.buffers[i] = o.shape.New()
		}
		maxRecords = o.channels[i].MaxRecords() // it may change while the task waits for credit
		next := o.shape.Copy(o.buffers[i], b, from, maxRecords)
		if next < b.Len() || o.buffers[i].Len() >= maxRecords {
			if err := o.flushFull(i); err != nil {
				return err
			}
		}
		from = next
	}
	b.Release()
	return nil
}

// addByKey adds each record to the buffer of the channel for its key group.
func (o *outputBuffer) addByKey(b operator.Batch) error {
	o.hasUnsent = true
	for from := 0; from < b.Len(); {
		o.openBuffers()
		next, full := o.shape.Scatter(b, from, o.route, o.buffers)
		if full >= 0 {
			if err := o.sendFull(full); err != nil {
				return err
			}
		}
		from = next
	}
	b.Release()

	if len(o.joined) == 0 {
		return o.sendUntil(o.hasRoom)
	}
	for i := range o.buffers {
		if o.waiting(i) < o.channels[i].MaxRecords() {
			continue
		}
		if err := o.flushFull(i); err != nil {
			return err
		}
	}
	return nil
}

// openBuffers gives each channel a buffer, behind which watermarks wait for more records. On a wide edge they always
// wait.
func (o *outputBuffer) openBuffers() {
	if o.isWide {
		return
	}
	for i := range o.buffers {
		if o.buffers[i] == nil {
			o.buffers[i] = o.shape.New()
		}
	}
}

// advance announces a watermark to the next tasks, unless they have a later one from an idle time. Behind records that
// wait in a buffer, the announcement also waits. A later one replaces it, so watermarks do not make batches smaller.
func (o *outputBuffer) advance(watermark operator.Timestamp) error {
	m := channel.Mark{Kind: channel.WatermarkMark, At: max(watermark, o.watermark), Arrival: o.task.arrival}
	m.Own = min(m.At, o.task.ownTime())
	if m.At == o.watermark && m.Own <= o.own {
		return nil
	}
	o.watermark, o.own = m.At, m.Own
	o.hasUnsent = true
	for i := range o.pending {
		o.pending[i] = m
		o.pending[i].Arrival = o.merged[i].add(m.Arrival)
		if o.buffers[i] == nil && !o.isWide && !o.expectsBatch(i) {
			if err := o.flushChannel(i); err != nil {
				return err
			}
		}
	}
	return nil
}

// expectsBatch reports whether a watermark for another host should wait for the next batch of its channel, which saves
// a frame. While full batches come in, the buffers of an edge with keys are soon in use again.
func (o *outputBuffer) expectsBatch(i int) bool {
	c := o.channels[i]
	return c.IsRemote() && !o.task.isDrained && c.InFlight().Batches > 0 && len(o.channels) > 1 &&
		o.edge.Partitioning == plan.Hash
}

// sendMark sends a mark on all channels, behind all records and watermarks. It fails unless the output buffer has sent
// as many records as it has received, so that no checkpoint makes a loss permanent.
func (o *outputBuffer) sendMark(m channel.Mark) error {
	if err := o.sendUntil(nil); err != nil {
		return err
	}
	if o.held.n != 0 {
		err := fmt.Errorf("%d records are missing from its output; this is a fault of Flyball", o.held.n)
		return message.AtStep(err, o.task.env.Plan.Graph.Steps[o.edge.Step].Name, message.Internal)
	}
	for i, c := range o.channels {
		o.sendPending(i)
		c.SendMark(m)
	}
	o.hasUnsent = false
	return nil
}

// flushWithCredit sends the records for which there is credit, and the watermarks behind them as far as the receivers
// have processed earlier ones. The other buffers go on filling. To wait for their credit would keep batches small just
// when a receiver is too slow for small batches.
func (o *outputBuffer) flushWithCredit() error {
	if o.keepsFilling() {
		return nil
	}
	o.hasUnsent = false
	for i, c := range o.channels {
		if err := o.sendWithCredit(i, o.leastToFlush(c)); err != nil {
			return err
		}
		if o.waiting(i) > 0 {
			c.Starved.Store(true)
			o.hasUnsent = true
			continue
		}

		if err := o.flushChannel(i); err != nil {
			return err
		}
		o.hasUnsent = o.hasUnsent || o.pending[i].Kind != channel.NoMark
	}
	return nil
}

// flushFull sends a full buffer, behind the records that other output buffers hold for the same join.
func (o *outputBuffer) flushFull(i int) error {
	if err := o.flushJoined(i); err != nil {
		return err
	}
	return o.flushChannel(i)
}

// flushJoined sends the records that other output buffers to the same join hold for the receiver of channel i. The edge
// with the most records fills its buffers first. Without flushJoined, its records would overtake earlier records on the
// other edges, and the join would store them until their partners arrive.
//
// The task may wait for credit on several channels in turn, but only for one at a time, and never between two barriers
// of one checkpoint: sendMark has emptied an output buffer when it sends the barrier. So the receiver accepts
// the records for which the task needs credit.
func (o *outputBuffer) flushJoined(i int) error {
	for _, other := range o.joined {
		if b := other.buffers[i]; b == nil || b.Len() == 0 {
			continue
		}
		if err := other.flushChannel(i); err != nil {
			return err
		}
	}
	return nil
}

// flushChannel sends the records that wait for a channel, and the watermark behind them if the receiver has processed
// earlier ones.
func (o *outputBuffer) flushChannel(i int) error {
	if b := o.buffers[i]; b != nil {
		o.buffers[i] = nil
		if err := o.sendBuffer(i, b, 0); err != nil {
			return err
		}
	}
	if o.channels[i].MaySendWatermark() {
		o.sendPending(i)
	}
	return nil
}

// sendPending sends the watermark that waits for a channel, if there is one.
func (o *outputBuffer) sendPending(i int) {
	if m := o.takePending(i); m.Kind != channel.NoMark {
		o.channels[i].SendMark(m)
	}
}

// takePending removes the watermark that waits for a channel and returns it, or the zero Mark.
func (o *outputBuffer) takePending(i int) channel.Mark {
	m := o.pending[i]
	if m.Kind != channel.NoMark {
		o.pending[i], o.earlier[i], o.merged[i] = channel.Mark{}, earlierMark{}, arrivalSample{}
	}
	return m
}

// sendBuffer sends the records of a buffer from an index on. It splits the buffer if the receiver has granted smaller
// batches in the meantime. An empty buffer, which addByKey may leave, is not sent.
func (o *outputBuffer) sendBuffer(i int, b operator.Batch, from int) error {
	n, maxRecords := b.Len(), o.channels[i].MaxRecords()
	if from == 0 && 0 < n && n <= maxRecords {
		return o.send(i, b, b.Bytes(), true)
	}
	for from < n {
		part := o.shape.New()
		from = o.shape.Copy(part, b, from, o.channels[i].MaxRecords()) // a new task soon takes more than one
		if err := o.send(i, part, part.Bytes(), from == n); err != nil {
			return err
		}
	}
	b.Release()
	return nil
}

// send sends a batch as soon as there is credit for its bytes. If it is the last one of the channel's buffer, it takes
// the pending watermark along.
func (o *outputBuffer) send(i int, b operator.Batch, bytes int, isLast bool) error {
	c := o.channels[i]
	for !c.ReserveCredit(bytes) {
		if err := o.awaitCredit(o.channels[i : i+1]); err != nil {
			return err
		}
	}
	o.task.Meter.BytesOut.Add(int64(bytes))
	c.Records += int64(b.Len())
	o.sent.Add(int64(b.Len()))
	o.timeSent(b.Len())
	var behind channel.Mark
	if isLast && c.MaySendWatermark() {
		behind = o.takePending(i)
	}
	if err := c.SendBatch(b, bytes, o.arrivals.take(b.Len()), behind); err != nil {
		return message.AtStep(err, o.task.env.Plan.Graph.Steps[o.edge.Step].Name, message.User)
	}
	return nil
}
