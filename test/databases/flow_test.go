//go:build linux

package databases

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sqldb"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// A job is a flow that runs in the test's process.
type job struct {
	*actors.Job
	t      *testing.T
	cancel context.CancelFunc
	done   chan struct{}
	wait   func() error
}

func newState(t *testing.T) actors.Config {
	return actors.Config{Dir: t.TempDir(), CheckpointInterval: 50 * time.Millisecond, Retain: 10_000, Parallelism: 2}
}

func build(define func(*dataflow.Graph)) (*plan.Graph, error) {
	f := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { define(g) })
	return f.Build(f.Params())
}

func start(t *testing.T, cfg actors.Config, define func(*dataflow.Graph)) *job {
	t.Helper()
	g, err := build(define)
	must(t, err)
	cfg.StopTimeout, cfg.Restart.Backoff = 2*time.Minute, time.Millisecond
	running, err := actors.New(g, cfg)
	must(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	j := &job{Job: running, t: t, cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(j.done)
		err = j.Run(ctx)
	}()
	j.wait = sync.OnceValue(func() error {
		<-j.done
		return errors.Join(err, j.Close())
	})
	t.Cleanup(func() {
		j.Cancel()
		j.wait()
	})
	return j
}

// run runs a flow with one checkpoint, as a job of its own.
func run(t *testing.T, define func(*dataflow.Graph)) (*job, error) {
	t.Helper()
	j := start(t, actors.Config{CheckpointInterval: -1, Identity: operator.Job{Name: t.TempDir()}}, define)
	return j, j.wait()
}

func write[T any](t *testing.T, to sqldb.Target, rows ...T) error {
	t.Helper()
	_, err := run(t, func(g *dataflow.Graph) { sqldb.Write(dataflowtest.FromSlice(g, "in", rows), "out", to) })
	return err
}

func (j *job) stop() {
	j.t.Helper()
	j.cancel()
	if err := j.wait(); !errors.Is(err, context.Canceled) {
		must(j.t, err)
	}
}

func (j *job) until(check func() (bool, any)) *job {
	j.t.Helper()
	if err := wait.Until(j.done, check); errors.Is(err, wait.ErrEnded) {
		j.t.Fatalf("%v: %v", err, j.wait())
	} else {
		must(j.t, err)
	}
	return j
}

func (j *job) await(d *database, query, want string) *job {
	j.t.Helper()
	return j.until(func() (bool, any) {
		got, err := d.rows(query)
		return got == want && err == nil, fmt.Sprint(got, err)
	})
}

// awaitCause waits until the flow shows that it waits for something.
func (j *job) awaitCause(part string) {
	j.t.Helper()
	j.until(func() (bool, any) { return strings.Contains(fmt.Sprintf("%+v", j.Stats()), part), part })
}

func (j *job) dropped() (n int64) {
	for key, value := range j.Stats().Counters {
		if key.Name == "dropped" {
			n += value
		}
	}
	return n
}

// A change sets the row of a key, or deletes it.
type change[K comparable, V any] struct {
	Key       K
	Row       V
	IsDeleted bool
}

func set[K comparable, V any](key K, row V) change[K, V] { return change[K, V]{key, row, false} }

func del[V any, K comparable](key K) change[K, V] { return change[K, V]{Key: key, IsDeleted: true} }

func tableOf[K comparable, V any](changes dataflow.Stream[change[K, V]]) dataflow.Table[K, V] {
	keyed := dataflow.KeyBy(changes, "by-key", func(c change[K, V]) K { return c.Key })
	return dataflow.Upsert(keyed, "table", func(c change[K, V]) (V, bool) { return c.Row, !c.IsDeleted })
}

// writeTable writes changes in one commit, and returns the number of those that are refused.
func writeTable[K comparable, V any](t *testing.T, to sqldb.Target, changes ...change[K, V]) (refused int64) {
	t.Helper()
	j, err := run(t, func(g *dataflow.Graph) {
		updates := dataflow.Map(dataflowtest.FromSlice(g, "in", changes), "update", updateOf[K, V])
		sqldb.WriteTable(dataflow.TableOf(updates), "out", to, dataflow.OnRefused(dataflow.Drop))
	})
	must(t, err)
	return j.dropped()
}

func updateOf[K comparable, V any](c change[K, V]) dataflow.Update[K, V] {
	if c.IsDeleted {
		return dataflow.Update[K, V]{Key: c.Key, Kind: dataflow.Deleted}
	}
	return dataflow.Update[K, V]{Key: c.Key, Kind: dataflow.Changed, After: c.Row}
}

// A feed is a source to which a test adds records. Those of one call are in one commit.
type feed[T any] struct {
	mu      sync.Mutex
	records []T
}

func (f *feed[T]) add(records ...T) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.records = append(f.records, records...)
}

func (f *feed[T]) read(g *dataflow.Graph) dataflow.Stream[T] {
	return dataflow.Read(g, "in", dataflow.Source[T](f))
}

func (*feed[T]) Grows() bool      { return true }
func (*feed[T]) Replayable() bool { return true }

func (*feed[T]) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: "all"}}, nil
}

func (f *feed[T]) Open(_ context.Context, _ operator.Split, offset []byte) (dataflow.Reader[T], error) {
	next, _ := strconv.Atoi(string(offset)) // 0 without one
	return &feedReader[T]{f, next}, nil
}

type feedReader[T any] struct {
	*feed[T]
	next int
}

func (r *feedReader[T]) Read(ctx context.Context, in *operator.Intake[T]) error {
	for first := r.next; r.next == first && ctx.Err() == nil; time.Sleep(2 * time.Millisecond) {
		r.mu.Lock()
		for ; r.next < len(r.records) && !in.Full(); r.next++ {
			in.Append(r.records[r.next], operator.MinTimestamp)
		}
		r.mu.Unlock()
	}
	return ctx.Err()
}

func (r *feedReader[T]) Offset() []byte { return []byte(strconv.Itoa(r.next)) }
func (r *feedReader[T]) Close() error   { return nil }
