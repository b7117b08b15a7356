//go:build system

package readers

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func TestMain(m *testing.M) {
	virtual.UseTmpfs()
	snapshot.UseSmallVolumes()
	virtual.Main(m, 8)
}

// A record is the nth of a split.
type record struct{ Split, N int }

// A service is a source whose splits count from 0, in units.
type service struct {
	splits, unit int
	end          int           // of each split; 0 for none
	stall        int           // each split has no more records than this; 0 for no limit
	limit        time.Duration // for Continues
	hasClock     bool          // a split that has stalled reports the time

	mu        sync.Mutex
	readers   []*reader
	forgotten []string // identities of states
	failure   error    // of Forget
}

func (s *service) Grows() bool      { return s.end == 0 }
func (s *service) Replayable() bool { return true }

func (s *service) Splits(context.Context) (splits []operator.Split, _ error) {
	for i := range s.splits {
		splits = append(splits, operator.Split{ID: strconv.Itoa(i)})
	}
	return splits, nil
}

func (s *service) Open(_ context.Context, split operator.Split, offset []byte) (dataflow.Reader[record], error) {
	r := &reader{service: s, acknowledged: -1, reached: operator.MinTimestamp}
	r.split, _ = strconv.Atoi(split.ID)
	r.next, _ = strconv.Atoi(string(offset))
	r.first = r.next
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readers = append(s.readers, r)
	return r, nil
}

func (s *service) Reserved(split operator.Split) string { return "the queue q" + split.ID }

func (s *service) Forget(_ context.Context, r operator.Recovery) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forgotten = append(s.forgotten, r.State)
	return s.failure
}

type reader struct {
	*service
	split, first, next int
	reached            operator.Timestamp
	acknowledged       int
	isClosed           bool
	fault              error
}

// Read takes 3 ms for up to 5 records.
func (r *reader) Read(ctx context.Context, in *operator.Intake[record]) error {
	for {
		select {
		case <-time.After(3 * time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		}
		if r.stall == 0 || r.next < r.stall {
			break
		}
		if r.hasClock {
			r.reached = operator.TimestampOf(time.Now())
			return nil
		}
	}
	if r.end > 0 && r.next == r.end {
		return io.EOF
	}
	for continued := r.next%r.unit != 0; !in.Full() && in.Len() < 5; {
		in.Append(record{r.split, r.next}, operator.MinTimestamp)
		r.next++
		if r.next == r.end {
			return io.EOF
		}
		if r.next == r.stall || continued && r.next%r.unit == 0 {
			break
		}
	}
	return nil
}

func (r *reader) Offset() []byte              { return strconv.AppendInt(nil, int64(r.next), 10) }
func (r *reader) Reached() operator.Timestamp { return r.reached }

func (r *reader) Continues() time.Duration {
	if r.next%r.unit == 0 {
		return 0
	}
	return r.limit
}

func (r *reader) Acknowledge(_ context.Context, offset []byte) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	n, _ := strconv.Atoi(string(offset))
	if r.isClosed || n < max(r.first, r.acknowledged) {
		r.fault = fmt.Errorf("told %d after %d; began at %d; closed: %v", n, r.acknowledged, r.first, r.isClosed)
	}
	r.acknowledged = n
	return nil
}

func (r *reader) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isClosed = true
	return nil
}

// A run is a job that is running.
type run struct {
	*actors.Job
	stop func() // ends it with a final checkpoint, unless it has ended
	done chan struct{}
}

func define(build func(*dataflow.Graph)) *dataflow.Flow {
	return dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { build(g) })
}

func start(t *testing.T, cfg actors.Config, build func(*dataflow.Graph)) run {
	t.Helper()
	f := define(build)
	g, err := f.Build(f.Params())
	if err != nil {
		t.Fatal(err)
	}
	cfg.CheckpointInterval = 50 * time.Millisecond
	j, err := actors.New(g, cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := j.Run(ctx); err != nil {
			t.Error(err)
		}
	}()
	stop := sync.OnceFunc(func() {
		cancel()
		<-done
		if err := j.Close(); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	return run{j, stop, done}
}

// await waits until a condition holds.
func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); !holds(); <-time.After(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("no %s", what)
		}
	}
}
