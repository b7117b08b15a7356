package task

import (
	"time"

	"github.com/flyball-stream/flyball/actors/internal/channel"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// gatherTime is the time of a call from which on it is worth a copy to join small batches.
const gatherTime = 500 * time.Microsecond

// gathered has the records of several batches that wait for one call of the first step. So the records in flight to a
// slow service are a few calls, and not a few for each channel.
//
// Invariants:
//   - Records stay here while the mailbox has another batch for the task, and at most a small part of a call longer.
//     So they wait for no sender.
//   - They are processed before the next watermark is passed on, and before state is captured or the input ends.
type gathered struct {
	batch   operator.Batch // nil if there are none
	port    int
	arrived operator.Timestamp // the first of them
	due     operator.Timestamp // end of the wait for more; 0 until the mailbox has run out of batches
}

// mayOvertake reports whether later records may join the gathered ones although a mark lies between them. With a single
// input they may not pass a watermark, because there it is certain which records are late.
func (t *Task) mayOvertake(kind channel.MarkKind) bool {
	return kind == channel.BarrierMark || kind == channel.WatermarkMark && len(t.inputs) > 1
}

// gathers reports whether a batch of some records should join others.
func (t *Task) gathers(records int) bool {
	calls := &t.chain.head().calls
	fixed, each := calls.Cost()
	return t.gathered.batch != nil || fixed+each >= gatherTime && records < calls.Size()
}

// gather adds a batch to the next call, and makes the calls that are full. The batch's credit has been released.
func (t *Task) gather(port int, b operator.Batch, arrived operator.Timestamp) error {
	g, shape := &t.gathered, t.chain.head().shapes[port]
	t.gathering.add(t.arrival, b.Len())
	if g.port != port {
		if err := t.flushGathered(); err != nil {
			return err
		}
	}
	for from := 0; from < b.Len(); {
		if g.batch == nil {
			*g = gathered{batch: shape.New(), port: port, arrived: arrived}
		}
		size := t.intake.Size(&t.chain.head().calls)
		from = shape.Copy(g.batch, b, from, size)
		if from < b.Len() || g.batch.Len() >= size {
			if err := t.flushGathered(); err != nil { // all its watermarks have come before the rest of b
				return err
			}
		}
	}
	b.Release()
	return nil
}

// refillShare is the part of a call's fixed cost for which a call that is not full waits for more records. Small
// batches may have used up the credit of the senders, who need a moment to send the records that they hold.
const refillShare = 20

// endGathering processes the gathered records and passes on the watermarks behind them, unless more may come.
func (t *Task) endGathering() error {
	g := &t.gathered
	if g.batch == nil || t.hasWaitingRecords() {
		return nil
	}
	now := t.env.Clock.Now()
	if fixed, _ := t.chain.head().calls.Cost(); g.due == 0 && 2*fixed/refillShare >= t.env.Linger {
		g.due = now.Add(min(fixed/refillShare, 3*t.env.Linger))
	}
	if now < g.due {
		return nil
	}
	return t.flushGathered()
}

// alarm returns the time at which the task needs a tick for the gathered records.
func (g *gathered) alarm() operator.Timestamp {
	if g.batch == nil || g.due == 0 {
		return operator.MaxTimestamp
	}
	return g.due
}

// flushGathered processes the gathered records and passes on the watermarks behind them.
func (t *Task) flushGathered() error {
	g := t.gathered
	if g.batch == nil {
		return nil
	}
	t.gathered.batch, t.arrival = nil, t.gathering.take(g.batch.Len())
	if err := t.processRecords(g.port, g.batch, g.arrived); err != nil {
		return err
	}
	return t.mergeWatermarks()
}
