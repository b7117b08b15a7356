package task

import (
	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// timeStay counts records that have arrived at a time and are processed now.
func timeStay(env *Environment, m *meter.Meter, records int64, arrived operator.Timestamp) {
	if env.Conditions.Knobs.AreSet() {
		m.Timing.Stayed.Add(records * max(0, int64(env.Clock.Now()-arrived)))
		m.Timing.Records.Add(records)
	}
}

// countFull counts consecutive full batches and consecutive short ones. The last batch of a split tells nothing.
func (s *source) countFull(f *fetched) {
	switch full, short := &s.meter.Timing.FullBatches, &s.meter.Timing.ShortBatches; {
	case f.err != nil || !s.env.Conditions.Knobs.AreSet():
	case f.Batch.Len() >= f.Most || f.Batch.Bytes() >= operator.BatchBytes:
		full.Add(1)
		short.Store(0)
	default:
		full.Store(0)
		short.Add(1)
	}
}

// heldRecords are the records that an output buffer has received and not sent.
type heldRecords struct {
	n     int64
	since int64 // when n changed, monotonic; 0 if that was not timed
}

func (o *outputBuffer) timeReceived(records int) {
	if o.edge.Partitioning == plan.Broadcast {
		records *= len(o.channels)
	}
	o.hold(int64(records))
}

func (o *outputBuffer) timeSent(records int) {
	o.hold(-int64(records))
	if o.held.since != 0 {
		o.task.Meter.Timing.Sent.Add(int64(records))
	}
}

// hold changes the number of held records. Their waits add up to the integral of that number over time.
func (o *outputBuffer) hold(more int64) {
	h, now := &o.held, int64(0)
	if o.task.env.Conditions.Knobs.AreSet() {
		now = o.task.env.Clock.Mono()
	}
	if h.since != 0 && now != 0 {
		o.task.Meter.Timing.Held.Add(h.n * (now - h.since))
	}
	h.n, h.since = h.n+more, now
}
