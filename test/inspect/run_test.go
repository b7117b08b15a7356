//go:build system

package inspect

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/peek"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// An event has a number, from which its key, its event time and its tag follow.
type event struct {
	N   int
	Tag string
}

const (
	keys     = 6
	events   = 1200
	disorder = 50
	// watermark is the number of the first event that the watermark has not passed in the end.
	watermark = events - 1 - disorder
)

func newEvent(n int) event           { return event{n, fmt.Sprintf("e%04d", n)} }
func keyOf(e event) int              { return e.N % keys }
func tagOf(e event) string           { return e.Tag }
func second(n int) time.Time         { return time.Unix(int64(n), 0).UTC() }
func timeOf(e event) time.Time       { return second(e.N) }
func seconds(n int) time.Duration    { return time.Duration(n) * time.Second }
func pass(d time.Duration)           { <-time.After(d) }
func byNumber(a, b event) int        { return cmp.Compare(a.N, b.N) }
func asRow(e event) (string, bool)   { return e.Tag, true }
func pair(_ int, a, _ event) event   { return a }
func sameKey(key int, _ string) int  { return key }
func isAny(event) bool               { return true }
func tagged(e event, _ []string) int { return e.N }

// readEvents adds a source that emits all events within a second. Then it stays open, and event time stands still.
func readEvents(g *dataflow.Graph) dataflow.Stream[event] {
	all := gen.Records(g, "source", -1, func(i int64) event {
		if i >= events {
			return event{N: events - 1}
		}
		return newEvent(int(i))
	}, gen.Splits[event](1), gen.Rate[event](events), dataflow.EventTime(timeOf, seconds(disorder)))
	return dataflow.Filter(all, "events", func(e event) bool { return e.Tag != "" })
}

// A run is a job in the background.
type run struct {
	*actors.Job
	actors.Inspector
	t     *testing.T
	graph *plan.Graph
	stop  context.CancelFunc
	wait  func() error // for its end
}

// start starts a job. It is canceled and closed at the end of the test.
func start(t *testing.T, cfg actors.Config, build func(*dataflow.Graph)) *run {
	t.Helper()
	f := dataflow.Define("inspected", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { build(g) })
	g, err := f.Build(f.Params())
	must(t, err)
	cfg.Dir, cfg.CheckpointInterval = t.TempDir(), cmp.Or(cfg.CheckpointInterval, time.Hour)
	cfg.Restart.Backoff, cfg.StoreBytes = time.Millisecond, 16<<20
	j, err := actors.New(g, cfg)
	must(t, err)

	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- j.Run(ctx) }()
	r := &run{j, actors.InspectorOf(j), t, g, stop, sync.OnceValue(func() error { return <-done })}
	t.Cleanup(func() {
		j.Cancel()
		_ = r.wait() // it is canceled, or the test has looked at the error
		must(t, j.Close())
	})
	return r
}

// patient returns a context for a read that must succeed.
func patient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// read returns all tables of a key with all their entries, which it reads in pages.
func read(t *testing.T, r actors.StateReader, step, key string) []peek.Table {
	t.Helper()
	const limit = 70 // no multiple of the chunks of a list
	s, err := r.Get(patient(t), step, key, peek.Page{Limit: limit})
	must(t, err)
	for i := range s.Tables {
		for all := &s.Tables[i]; len(all.Entries) < all.Total; {
			more, err := r.Get(patient(t), step, key,
				peek.Page{Table: all.Name, Offset: len(all.Entries), Limit: limit})
			must(t, err)
			if len(more.Tables[0].Entries) == 0 {
				t.Fatalf("step %s, key %s: table %s ends after %d of %d entries", step, key, all.Name,
					len(all.Entries), all.Total)
			}
			all.Entries = append(all.Entries, more.Tables[0].Entries...)
		}
	}
	return s.Tables
}

// list returns all keys of a step, which it reads in pages.
func list(t *testing.T, r actors.StateReader, step string, limit int) (all []string) {
	t.Helper()
	for cursor := ""; ; {
		some, next, err := r.List(patient(t), step, cursor, limit)
		must(t, err)
		if len(some) > limit {
			t.Fatalf("step %s: got %d keys, want at most %d", step, len(some), limit)
		}
		all, cursor = append(all, some...), next
		if next == "" {
			return all
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func both(_ int, a, b *event) (int, bool) { return 0, a != nil && b != nil }
