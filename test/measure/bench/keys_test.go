package bench

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// roundEvents is the number of events in a round of BenchmarkKeys.
const roundEvents = 3_000_000

// account is a value of 100 bytes: a number and a string.
type account struct {
	N    int64
	Text string
}

// accountText returns the text of an account after an event. Its memory belongs to a string that all accounts share.
var accountText = func() func(event int64) string {
	b := make([]byte, 1<<15)
	for i := range b {
		b[i] = byte('a' + uint64(i)*0x9e3779b97f4a7c15>>60)
	}
	all := string(b)
	return func(event int64) string { return all[event*13%(1<<14):][:92] }
}()

// updates is a source that first has one event for each key, and then rounds of events with random keys.
type updates struct {
	keys      int64
	rounds    chan int64   // the number of events in each round
	processed atomic.Int64 // events, in thousands
}

func (u *updates) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: "all"}}, nil
}
func (u *updates) Grows() bool      { return false }
func (u *updates) Replayable() bool { return true }
func (u *updates) Open(context.Context, operator.Split, []byte) (dataflow.Reader[event], error) {
	return &updatesReader{updates: u, end: u.keys}, nil
}

type updatesReader struct {
	*updates
	next, end int64
}

func (r *updatesReader) Read(ctx context.Context, in *operator.Intake[event]) error {
	if r.next == r.end {
		select {
		case n, ok := <-r.rounds:
			if !ok {
				return io.EOF
			}
			r.end += n
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	for ; !in.Full() && r.next < r.end; r.next++ {
		key := uint64(r.next)
		if r.next >= r.keys {
			key = key * 0x9e3779b97f4a7c15 >> 20 % uint64(r.keys)
		}
		in.Append(event{key, r.next}, operator.MinTimestamp)
	}
	return nil
}
func (r *updatesReader) Offset() []byte { return nil }
func (r *updatesReader) Close() error   { return nil }

// accounts replaces the account of a key at each event.
type accounts struct {
	all       dataflow.Value[account]
	processed int64
	from      *updates
}

func (a *accounts) Process(c *dataflow.Context[uint64, event], e event) error {
	old, err := a.all.Get(c)
	if err != nil {
		return err
	}
	a.processed++
	if a.processed%1000 == 0 {
		a.from.processed.Store(a.processed)
	}
	return a.all.Set(c, account{old.N + 1, accountText(e.Value)})
}

// An accountJob is a running flow whose state has an account for each of its keys.
type accountJob struct {
	job   *actors.Job
	from  *updates
	sent  int64
	ended chan error
}

// startAccounts starts a flow and waits until all accounts are there and have been replaced about once.
func startAccounts(b *testing.B, keys int64) *accountJob {
	from := &updates{keys: keys, rounds: make(chan int64)}
	flow := dataflow.Define("accounts", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		byKey := dataflow.KeyBy(dataflow.Read(g, "events", from), "by-key", keyOf)
		replaced := dataflow.Process(byKey, "replace", func() *accounts {
			return &accounts{all: dataflow.NewValue[account]("accounts"), from: from}
		})
		dataflow.Write(replaced, "out", &slow[event]{})
	})
	g, err := flow.Build(flow.Params())
	if err != nil {
		b.Fatal(err)
	}
	j, err := actors.New(g, actors.Config{Dir: b.TempDir(), CheckpointInterval: time.Second})
	if err != nil {
		b.Fatal(err)
	}

	a := &accountJob{job: j, from: from, sent: keys, ended: make(chan error, 1)}
	ctx, cancel := context.WithCancel(context.Background())
	go func() { a.ended <- j.Run(ctx) }()
	b.Cleanup(func() {
		cancel()
		<-a.ended
		j.Close()
	})
	a.wait(b)
	a.replace(b, keys)
	return a
}

// replace sends events and returns the CPU time until all of them are saved.
func (a *accountJob) replace(b *testing.B, events int64) time.Duration {
	began := meter.CPUTime()
	a.from.rounds <- events
	a.sent += events
	a.wait(b)
	return meter.CPUTime() - began
}

// wait waits until all events are processed, and then for a checkpoint that has begun after that.
func (a *accountJob) wait(b *testing.B) {
	completed := func() int64 { return a.job.Stats().Checkpoints.Completed }
	var until int64
	for until == 0 || completed() < until {
		if until == 0 && a.from.processed.Load() == a.sent {
			until = completed() + 2
		}
		select {
		case err := <-a.ended:
			a.ended <- err
			b.Fatal(errors.Join(errors.New("the flow has ended"), err))
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// BenchmarkKeys compares the CPU time of events in a flow with ten million keys and in one with a million. Each
// event replaces a value of 100 bytes, and each second a checkpoint writes what has changed. The time to add the keys
// does not count.
func BenchmarkKeys(b *testing.B) {
	few, many := startAccounts(b, 1_000_000), startAccounts(b, 10_000_000)
	var took time.Duration
	n := 0
	compare(b, func() time.Duration { return few.replace(b, roundEvents) }, func() time.Duration {
		t := many.replace(b, roundEvents)
		took, n = took+t, n+1
		return t
	})
	b.ReportMetric(float64(took)/float64(n)/roundEvents, "ns/event")
}
