package task

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// acknowledgeTimeout is the time for all readers of a task to acknowledge a checkpoint.
const acknowledgeTimeout = 10 * time.Second

// An acknowledger is a reader that is told of durable checkpoints; see [operator.Acknowledger].
//
// Invariant: unless the attempt fails, the reader is closed only after it has been told the offset behind the last
// batch that the task has emitted. So it may outlive its split by one checkpoint.
type acknowledger struct {
	// turn holds the reader between calls. Acknowledge and Close take it out, so they do not overlap.
	turn       chan operator.Acknowledger
	release    context.CancelFunc     // lets the reader close once it has stopped reading
	hasFailed  atomic.Bool            // the latest call of Acknowledge
	endTrouble atomic.Pointer[func()] // nil unless calls keep failing

	// Only the task uses these.
	offset   []byte // behind the latest emitted batch
	batches  int    // emitted so far
	urgent   int    // batches up to the latest one of which an [operator.Urger] was urgent
	told     int    // batches that have been acknowledged
	hasEnded bool   // no more batches will be emitted
}

// An acknowledgement is the offset that a checkpoint has of a reader.
type acknowledgement struct {
	to      *acknowledger
	offset  []byte
	batches int
}

// isAwaited reports whether senders wait for the acknowledgement, or the reader does so to close.
func (x acknowledgement) isAwaited() bool { return x.to.urgent > x.to.told || x.to.hasEnded }

// isOwed reports whether the reader has yet to be told of a batch.
func (x acknowledgement) isOwed() bool { return x.batches > x.to.told || x.to.hasFailed.Load() }

// withheld has the acknowledgements of the durable checkpoints that a bucket lacks, oldest first. A service may discard
// acknowledged input, and a run from the bucket would need it.
type withheld []withheldCheckpoint

type withheldCheckpoint struct {
	id      uint64
	readers []acknowledgement
}

// pass adds a checkpoint, and returns the acknowledgements of the latest checkpoint that the bucket has.
func (w *withheld) pass(checkpoint uint64, readers []acknowledgement, uncopied uint64) (due []acknowledgement) {
	if len(readers) > 0 {
		*w = append(*w, withheldCheckpoint{checkpoint, readers})
	}
	for len(*w) > 0 && (uncopied == 0 || (*w)[0].id < uncopied) {
		due, *w = (*w)[0].readers, (*w)[1:]
	}
	return due
}

// newAcknowledger returns nil if the reader is no [operator.Acknowledger]. The reader's goroutine calls await before it
// closes the reader.
func (s *source) newAcknowledger(r *reader, in operator.Reader) (a *acknowledger, await func()) {
	reader, ok := operator.As[operator.Acknowledger](in)
	if !ok {
		return nil, nil
	}
	held, release := context.WithCancel(s.lifetime)
	a = &acknowledger{turn: make(chan operator.Acknowledger, 1), release: release}
	a.turn <- reader
	return a, func() {
		select {
		case <-held.Done():
		case <-r.unneeded:
		}
		release()
		<-a.turn
		close(a.turn)
	}
}

// recordEmitted records the offset behind a batch that is being emitted.
func (s *source) recordEmitted(f *fetched) {
	a := f.acknowledger
	if a == nil {
		return
	}
	if a.batches == 0 {
		s.acknowledgers, f.reader.acknowledger = append(s.acknowledgers, a), a
	}
	a.offset, a.hasEnded = f.offset, f.err != nil
	a.batches++
	if f.isUrgent {
		a.urgent = a.batches
	}
}

// endEmitting records that no more batches of a reader will be emitted. The reader may be nil.
func (r *reader) endEmitting() {
	switch {
	case r == nil:
	case r.acknowledger != nil:
		r.acknowledger.hasEnded = true
	default:
		close(r.unneeded)
	}
}

// acknowledgements returns the offsets of the readers at a barrier. The source may be nil.
func (s *source) acknowledgements() (all []acknowledgement) {
	if s == nil {
		return nil
	}
	for _, a := range s.acknowledgers {
		all = append(all, acknowledgement{to: a, offset: a.offset, batches: a.batches})
	}
	return all
}

// acknowledge returns a function that tells the readers their offsets in a durable checkpoint. It runs outside the
// task.
func (s *source) acknowledge(all []acknowledgement) func() {
	if len(all) == 0 {
		return func() {}
	}
	last := map[*acknowledger]bool{}
	for _, x := range all {
		last[x.to], x.to.told = x.to.hasEnded && x.to.batches == x.batches, x.batches
	}
	s.acknowledgers = slices.DeleteFunc(s.acknowledgers, func(a *acknowledger) bool { return last[a] })

	return func() {
		ctx, cancel := context.WithTimeout(s.lifetime, acknowledgeTimeout)
		defer cancel()
		for _, x := range all {
			err := x.send(ctx)
			isRepeated := x.to.hasFailed.Swap(err != nil) && err != nil
			s.showFailures(x.to, isRepeated && !last[x.to] && s.lifetime.Err() == nil)
			if err != nil && s.lifetime.Err() == nil {
				s.env.Log.Warn("reader could not acknowledge a durable checkpoint", "step", s.step.Name, "err", err)
			}
			if last[x.to] {
				x.to.release()
			}
		}
	}
}

func (x acknowledgement) send(ctx context.Context) error {
	reader, isOpen := <-x.to.turn
	if !isOpen {
		return nil
	}
	defer func() { x.to.turn <- reader }()
	return operator.Call(func() error { return reader.Acknowledge(ctx, slices.Clone(x.offset)) })
}

// showFailures begins or ends the trouble of a reader whose acknowledgements keep failing.
func (s *source) showFailures(a *acknowledger, areFailing bool) {
	var next *func()
	if areFailing {
		next = new(s.env.ReportUnacknowledged(s.step.Name))
	}
	if end := a.endTrouble.Swap(next); end != nil {
		(*end)()
	}
}

// ReportUnacknowledged reports the trouble of a source whose acknowledgements keep failing.
func (e *Environment) ReportUnacknowledged(source string) (end func()) {
	return e.siteOf(source).Trouble("acknowledgements to the source's service keep failing",
		"remove the cause of the error in the log; until then the service keeps the input, and may repeat it")
}
