package task

import (
	"cmp"
	"math/rand/v2"
	"time"

	"github.com/flyball-stream/flyball/actors/internal/channel"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Latency since arrival is measured without a time for each record. A batch has the arrival of one of its records,
// drawn at random, and a watermark inherits it from the batch that raised it. While a task handles either,
// Task.arrival has that time, and the steps' output gets it, too. A sink counts each record that it writes with it. So
// the histogram is a sample of the results, and a stall counts for all records that have waited for it.
//
// An arrival of 0 is unknown. Its records are not counted.

// arrivalOf returns the arrival of a batch that a reader has fetched. The records of a preload have none: they are
// history. An arrival in the future counts as the end of the read.
func (s *source) arrivalOf(f *fetched) operator.Timestamp {
	if f.Loading {
		return 0
	}
	if f.Arrival > f.arrived {
		s.env.Counters.Add(s.step.Name, stats.FutureArrivals, int64(f.Batch.Len()))
	}
	return min(f.Arrival, f.arrived)
}

// setArrivalOfMark is called before the task handles a mark of an input.
func (t *Task) setArrivalOfMark(m *channel.Mark) {
	t.arrival = m.Arrival
	if m.Arrival != 0 && m.At > t.merger.watermark {
		t.ahead = append(t.ahead[:min(len(t.ahead), maxAhead-1)], waitingArrival{m.At, m.Arrival})
	}
}

// setArrivalOfRise is called when the watermark of the task has risen. An idle source task follows the others through
// the leader, so its watermarks may come last, and have no arrival. Then a waiting watermark gives it: one of
// those that the task has now reached, or else the first.
func (t *Task) setArrivalOfRise() {
	var reached arrivalSample
	waiting := t.ahead[:0]
	for _, w := range t.ahead {
		if w.watermark <= t.merger.watermark {
			reached.add(w.at)
		} else {
			waiting = append(waiting, w)
		}
	}
	t.arrival, t.ahead = cmp.Or(t.arrival, reached.at), waiting
	if t.arrival == 0 && len(waiting) > 0 {
		t.arrival = waiting[0].at
	}
}

// A waitingArrival is the arrival of a watermark of one input.
type waitingArrival struct{ watermark, at operator.Timestamp }

// maxAhead limits Task.ahead. Beyond it a watermark replaces the one before.
const maxAhead = 32

// An arrivalSample draws one of the arrivals of watermarks that act as one. Each would have closed some of the windows,
// so the latest would make them all look too early.
type arrivalSample struct {
	at operator.Timestamp
	n  int
}

// add adds an arrival, and returns the one that is drawn so far.
func (s *arrivalSample) add(at operator.Timestamp) operator.Timestamp {
	if at == 0 {
		return s.at
	}
	if s.n++; s.n == 1 || rand.IntN(s.n) == 0 {
		s.at = at
	}
	return s.at
}

// measureLatency counts records that the step has just processed, if it is a sink or serves a table.
func (s *stage) measureLatency(records int) {
	if at := s.task.arrival; at != 0 && (s.sink != nil || s.step.Served != nil) {
		s.meter.Latency.Add(time.Duration(s.env.Clock.Now()-at), int64(records))
	}
}

// arrivals has the arrivals of records that wait in a task and leave it in other batches, oldest first. If the records
// leave in another order, they swap their arrivals, which leaves the mean latency as it is.
type arrivals struct{ runs []arrivalRun }

type arrivalRun struct {
	at      operator.Timestamp
	records int
}

// add adds records that have the same arrival.
func (a *arrivals) add(at operator.Timestamp, records int) {
	if last := len(a.runs) - 1; last >= 0 && a.runs[last].at == at {
		a.runs[last].records += records
	} else if records > 0 {
		a.runs = append(a.runs, arrivalRun{at, records})
	}
}

// take removes the first records, and returns the arrival of one of them, drawn at random.
func (a *arrivals) take(records int) (at operator.Timestamp) {
	emptied := 0
	for taken := 0; taken < records && emptied < len(a.runs); {
		run := &a.runs[emptied]
		n := min(run.records, records-taken)
		taken, run.records = taken+n, run.records-n
		if n == taken || rand.IntN(taken) < n {
			at = run.at
		}
		if run.records == 0 {
			emptied++
		}
	}
	if emptied == len(a.runs) {
		a.runs = a.runs[:0] // keeps the memory
	} else {
		a.runs = a.runs[emptied:]
	}
	return at
}
