package actors

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// ev is a record with its event time, in milliseconds.
type ev struct {
	Key int
	At  int64
	N   int
}

func evTime(e ev) time.Time { return time.UnixMilli(e.At) }

// cue is a record of a scripted source and the wait before it.
type cue struct {
	wait time.Duration
	ev   ev
}

// scripted is a source that plays one script for each split, in processing time.
type scripted struct {
	splits  map[string][]cue
	order   []string // of the splits
	endless bool     // splits fall silent instead of ending
	grows   bool
	list    func(ctx context.Context, n int) []string // the splits there are when asked; nil for order
	asked   int
	mu      sync.Mutex
	fail    func(e ev) error
}

func (s *scripted) Splits(ctx context.Context) ([]operator.Split, error) {
	ids := s.order
	if s.list != nil {
		ids = s.list(ctx, s.asked)
	}
	s.asked++
	var all []operator.Split
	for _, id := range ids {
		all = append(all, operator.Split{ID: id})
	}
	return all, ctx.Err()
}

// Check spares a changed flow the trial of its readers, which would take time.
func (s *scripted) Check(context.Context, operator.Trial) error { return nil }

func (s *scripted) Grows() bool      { return s.grows }
func (s *scripted) Replayable() bool { return true }
func (s *scripted) Open(
	_ context.Context, sp operator.Split, offset []byte,
) (dataflow.Reader[ev], error) {
	r := &scriptReader{s: s, cues: s.splits[sp.ID]}
	if offset != nil {
		r.next = int(binary.BigEndian.Uint64(offset))
	}
	if r.next > len(r.cues) {
		return nil, fmt.Errorf("offset %d of %d", r.next, len(r.cues))
	}
	return r, nil
}

type scriptReader struct {
	s    *scripted
	cues []cue
	next int
}

func (r *scriptReader) Read(ctx context.Context, in *operator.Intake[ev]) error {
	for !in.Full() {
		if r.next == len(r.cues) {
			if !r.s.endless {
				return io.EOF
			}
			if in.Len() == 0 {
				<-ctx.Done()
				return ctx.Err()
			}
			return nil
		}
		c := r.cues[r.next]
		if c.wait > 0 && in.Len() > 0 {
			return nil
		}
		env.Wait(ctx, c.wait)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if r.s.fail != nil {
			r.s.mu.Lock()
			err := r.s.fail(c.ev)
			r.s.mu.Unlock()
			if err != nil {
				return err
			}
		}
		in.Append(c.ev, operator.MinTimestamp)
		r.next++
		if c.wait > 0 {
			return nil
		}
	}
	return nil
}
func (r *scriptReader) Offset() []byte {
	return binary.BigEndian.AppendUint64(nil, uint64(r.next))
}
func (r *scriptReader) Close() error { return nil }

// A flowOption changes a flow before it is built.
type flowOption func(*dataflow.Flow) *dataflow.Flow

func withKeyGroups(n int) flowOption {
	return func(f *dataflow.Flow) *dataflow.Flow { return f.WithKeyGroups(n) }
}

// newJob returns a job of the flow that build adds to a graph. The end of the test closes it.
func newJob(t *testing.T, cfg Config, build func(g *dataflow.Graph), options ...flowOption) *Job {
	t.Helper()
	f := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { build(g) })
	for _, option := range options {
		f = option(f)
	}
	g, err := f.Build(f.Params())
	if err != nil {
		t.Fatal(err)
	}
	if cfg.Dir == "" {
		cfg.Dir = t.TempDir()
	}
	if cfg.Restart.Backoff == 0 {
		cfg.Restart.Backoff = time.Millisecond
	}
	j, err := openJob(g, cfg)
	if err != nil {
		t.Fatal(err)
	}
	return j
}

// running is a job that runs in a goroutine.
type running struct {
	*Job
	t    *testing.T
	stop context.CancelFunc
	done chan struct{}
	err  error
}

func runJob(t *testing.T, cfg Config, build func(g *dataflow.Graph), options ...flowOption) *running {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	r := &running{Job: newJob(t, cfg, build, options...), t: t, stop: cancel, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		r.err = r.Run(ctx)
	}()
	return r
}

// watch calls look with the stats of the job at short intervals until the job has ended.
func (r *running) watch(every time.Duration, look func(s *stats.Job)) {
	for done := false; !done; {
		select {
		case <-r.done:
			done = true
		case <-time.After(every):
		}
		s := r.Stats()
		look(&s)
	}
}

// halt stops the job and closes it. It accepts an error, because a job does not restart after a failure at that
// moment.
func (r *running) halt() {
	r.t.Helper()
	r.stop()
	<-r.done
	if err := r.Close(); err != nil {
		r.t.Error(err)
	}
}

// end waits for the job, or stops it first, and closes it.
func (r *running) end(stop bool) {
	r.t.Helper()
	if !stop {
		<-r.done
	}
	r.halt()
	if r.err != nil {
		r.t.Errorf("run: %v", r.err)
	}
}
