//go:build system

package bucket

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A holder is a sink whose writers keep all records open until their last barrier.
type holder struct {
	dataflow.Sink[count]
	knowsRemainder bool

	mu       sync.Mutex
	finished map[string]bool // by writer
	current  uint64          // generation
}

// held is a transaction of a holder, and its token.
type held struct {
	Place    operator.Place
	Values   []count
	Finishes bool
}

func (h held) Persist(context.Context) ([]byte, error) { return json.Marshal(h) }

type knownHeld struct{ held }

func (h knownHeld) Remainder() (open []byte, isEmpty bool) {
	if !h.Finishes {
		open, _ = json.Marshal(h.held)
	}
	return open, !h.Finishes
}

type holdingWriter struct {
	held
	knowsRemainder bool
}

func (s *holder) Start(_ context.Context, site operator.Site) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.current = site.Generation
	return nil
}

func (s *holder) Open(_ context.Context, p operator.Place) (dataflow.Writer[count], error) {
	return &holdingWriter{held{Place: p}, s.knowsRemainder}, nil
}

func (s *holder) Commit(ctx context.Context, token []byte) error {
	var h held
	if err := json.Unmarshal(token, &h); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	id := fmt.Sprint(h.Place)
	if s.finished[id] || !h.Finishes && h.Place.Generation == s.current || len(h.Values) == 0 {
		return nil
	}
	s.finished[id] = true
	return show(ctx, s.Sink, h.Place, h.Values)
}

// show writes values to a sink, and commits them.
func show(ctx context.Context, s dataflow.Sink[count], at operator.Place, values []count) error {
	w, err := s.Open(ctx, at)
	if err != nil {
		return err
	}
	b := operator.NewPool[count]().Get()
	for _, v := range values {
		b.Append(v, 0)
	}
	if err := w.Write(ctx, b); err != nil {
		return err
	}
	p, err := w.Prepare(1)
	if err != nil {
		return err
	}
	token, err := p.Persist(ctx)
	return errors.Join(err, s.Commit(ctx, token))
}

func (w *holdingWriter) Write(_ context.Context, b *operator.Records[count]) error {
	w.Values = append(w.Values, b.Values...)
	return nil
}

func (w *holdingWriter) PrepareAt(b operator.Barrier) (operator.Prepared, error) {
	w.Finishes = b.Last
	if w.knowsRemainder {
		return knownHeld{w.held}, nil
	}
	return w.held, nil
}

func (w *holdingWriter) Prepare(uint64) (operator.Prepared, error) { return nil, errors.ErrUnsupported }
func (w *holdingWriter) Close() error                              { return nil }

func (w *world) holdOutput(knowsRemainder bool) {
	w.sink = &holder{Sink: w.out.Sink(), knowsRemainder: knowsRemainder, finished: map[string]bool{}}
}

func TestBehindKeepsOpenOutput(t *testing.T) {
	for _, knowsRemainder := range []bool{false, true} {
		t.Run(fmt.Sprint("remainder ", knowsRemainder), func(t *testing.T) {
			simulate(t, func(w *world) {
				w.total, w.config.Bucket = 800, &actors.Bucket{Lag: time.Minute}
				w.holdOutput(knowsRemainder)
				w.start("").checkpoints(4).kill()
				w.start("", allowRepeats).finish()
				w.checkExact()
			})
		})
	}
}

func TestIdleFlowWithOpenOutputWritesNothing(t *testing.T) {
	for _, lag := range []time.Duration{0, time.Hour} {
		t.Run(fmt.Sprint("lag ", lag), func(t *testing.T) {
			simulate(t, func(w *world) {
				w.total, w.config.Bucket = 20, &actors.Bucket{Lag: lag}
				w.holdOutput(true)
				source := &queue{total: w.total}
				source.staysOpen.Store(true)
				w.source = source
				p := w.start("").checkpoints(5)
				before := w.bucket.Requests(blobtest.Put)
				p.checkpoints(5)
				if w.bucket.Requests(blobtest.Put) > before {
					w.t.Errorf("5 checkpoints have put %d objects", w.bucket.Requests(blobtest.Put)-before)
				}
				p.kill()
				source.staysOpen.Store(false)
				w.start("", allowRepeats).finish()
				w.checkExact()
			})
		})
	}
}

// A queue is a source of ten numbers a second, which discards those that are acknowledged.
type queue struct {
	total     int64
	isUrgent  bool
	staysOpen atomic.Bool
	discarded atomic.Int64
}

func (q *queue) Grows() bool      { return false }
func (q *queue) Replayable() bool { return true }

func (q *queue) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: "all"}}, nil
}

func (q *queue) Open(_ context.Context, _ operator.Split, offset []byte) (dataflow.Reader[int64], error) {
	next, _ := strconv.ParseInt(string(offset), 10, 64)
	if n := q.discarded.Load(); next < n {
		return nil, operator.Permanent(fmt.Errorf("the numbers from %d to %d are lost", next, n))
	}
	return &queueReader{q, next}, nil
}

type queueReader struct {
	*queue
	next int64
}

func (r *queueReader) Read(ctx context.Context, in *operator.Intake[int64]) error {
	select {
	case <-time.After(100 * time.Millisecond):
	case <-ctx.Done():
		return ctx.Err()
	}
	if r.next < r.total {
		in.Append(r.next, operator.MinTimestamp)
		r.next++
	} else if !r.staysOpen.Load() {
		return io.EOF
	}
	return nil
}

func (r *queueReader) Offset() []byte { return strconv.AppendInt(nil, r.next, 10) }
func (r *queueReader) Urgent() bool   { return r.isUrgent }
func (r *queueReader) Close() error   { return nil }

func (r *queueReader) Acknowledge(_ context.Context, offset []byte) error {
	n, err := strconv.ParseInt(string(offset), 10, 64)
	r.discarded.Store(n)
	return err
}

// TestBehindAcknowledgesOnlyWhatTheBucketHas loses the disk during an outage of the bucket.
func TestBehindAcknowledgesOnlyWhatTheBucketHas(t *testing.T) {
	for _, isUrgent := range []bool{false, true} {
		t.Run(fmt.Sprint("urgent ", isUrgent), func(t *testing.T) {
			simulate(t, func(w *world) {
				q := &queue{total: 120, isUrgent: isUrgent}
				w.total, w.source, w.config.Bucket = q.total, q, &actors.Bucket{Lag: time.Minute}
				p := w.start("")
				<-time.After(5550 * time.Millisecond)
				least := int64(30) // the upload of a checkpoint begins with the next one
				if isUrgent {
					least = 54
				}
				if n := q.discarded.Load(); n < least {
					w.t.Errorf("%d of 55 numbers are acknowledged, want at least %d", n, least)
				}

				w.bucket.Before(away)
				before := len(w.out.Values())
				<-time.After(3 * time.Second)
				if !isUrgent && len(w.out.Values()) == before {
					w.t.Error("output waits within the lag")
				}
				p.kill()
				w.bucket.Before(nil)
				w.start("", allowRepeats).finish()
				w.repeats()
				if n := q.discarded.Load(); n != q.total {
					w.t.Errorf("%d of %d numbers are acknowledged at the end", n, q.total)
				}
			})
		})
	}
}

// A forgetful is a sink whose consumers take its output, so that no token can be committed twice.
type forgetful struct {
	dataflow.Sink[count]
	hasLedger atomic.Bool // the run knows its commits from its disk
	committed sync.Map
}

func (s *forgetful) Commit(ctx context.Context, token []byte) error {
	if _, again := s.committed.LoadOrStore(string(token), true); again && !s.hasLedger.Load() {
		return operator.Permanent(fmt.Errorf("%q is committed again", token))
	}
	return s.Sink.Commit(ctx, token)
}

func TestStopLeavesNothingToCommit(t *testing.T) {
	for _, lag := range []time.Duration{0, time.Hour} {
		t.Run(fmt.Sprint("lag ", lag), func(t *testing.T) {
			simulate(t, func(w *world) {
				s := &forgetful{Sink: w.out.Sink()}
				w.total, w.sink, w.config.Bucket = 600, s, &actors.Bucket{Lag: lag}
				p := w.start("")
				<-time.After(2500 * time.Millisecond)
				p.halt()

				// A run with the disk, whose checkpoint has the tokens, must not give them back to the bucket.
				s.hasLedger.Store(true)
				p = w.start(p.dir)
				<-time.After(50 * time.Millisecond)
				p.kill()
				s.hasLedger.Store(false)

				for range 2 { // the second run finds the flow finished
					w.start("").finish()
				}
				w.checkExact()
			})
		})
	}
}
