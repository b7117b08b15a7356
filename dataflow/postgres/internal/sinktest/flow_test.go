//go:build linux

package sinktest

import (
	"context"
	"errors"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// A job is a flow that runs.
type job struct {
	*actors.Job
	t    testing.TB
	stop context.CancelFunc
	done chan struct{}
	wait func() error
}

func graphOf(build func(*dataflow.Graph)) *dataflow.Flow {
	return dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { build(g) })
}

func start(t testing.TB, cfg actors.Config, build func(*dataflow.Graph)) *job {
	t.Helper()
	f := graphOf(build)
	g, err := f.Build(f.Params())
	if err != nil {
		t.Fatal(err)
	}
	cfg.Fabric, cfg.StopTimeout, cfg.Restart.Backoff = fabric.Connect, 2*time.Minute, time.Millisecond
	running, err := actors.New(g, cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	j := &job{Job: running, t: t, stop: stop, done: make(chan struct{})}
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

// run runs a flow with one subtask and one checkpoint.
func run(t testing.TB, build func(*dataflow.Graph)) error {
	t.Helper()
	return start(t, actors.Config{CheckpointInterval: -1}, build).wait()
}

// await waits until a condition holds. The flow may not end before that.
func (j *job) await(what string, holds func() bool) {
	j.t.Helper()
	err := wait.Until(j.done, func() (bool, any) { return holds(), what })
	if errors.Is(err, wait.ErrEnded) {
		j.t.Fatalf("the flow has ended before %s: %v", what, j.wait())
	} else if err != nil {
		j.t.Fatalf("%v; why: %s", err, j.why())
	}
}

func (j *job) why() (text string) {
	answer := j.Stats().Why()
	for _, path := range answer.Paths {
		text += path.String()
	}
	if answer.Checkpoint != nil {
		text += answer.Checkpoint.Why
	}
	return text
}

func (j *job) restarts() int {
	s := j.Stats()
	return s.Restarts()
}

func (j *job) count(name string) (n int64) {
	for key, value := range j.Stats().Counters {
		if key.Name == name {
			n += value
		}
	}
	return n
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantPermanent(t testing.TB, err error, text string) {
	t.Helper()
	if !operator.IsPermanent(err) || !strings.Contains(err.Error(), text) {
		t.Fatalf("got the error %v, want a permanent one with %q", err, text)
	}
}

// mend runs the statements with which an error ends.
func mend(t testing.TB, db pgtest.DB, err error) {
	t.Helper()
	wantPermanent(t, err, "run: ")
	_, statements, _ := strings.Cut(err.Error(), "run: ")
	db.Exec(statements)
}

func wantRows(t testing.TB, db pgtest.DB, query string, want ...string) {
	t.Helper()
	if got := db.Value(query); got != strings.Join(want, "\n") {
		t.Errorf("%s: got\n%s\nwant\n%s", query, got, strings.Join(want, "\n"))
	}
}

func target(db pgtest.DB, table string) postgres.Target {
	return postgres.Target{Database: postgres.Database{URL: db.Writer}, Table: table}
}

// hostOf returns the address of a database's server, and via the database at another address.
func hostOf(db pgtest.DB) string {
	u, _ := url.Parse(db.URL)
	return u.Host
}

func via(db pgtest.DB, address string) postgres.Database {
	return postgres.Database{URL: strings.Replace(db.Owner, hostOf(db), address, 1)}
}

func set[K comparable, V any](key K, row V) dataflow.Update[K, V] {
	return dataflow.Update[K, V]{Key: key, Kind: dataflow.Changed, After: row}
}

func del[V any, K comparable](key K) dataflow.Update[K, V] {
	return dataflow.Update[K, V]{Key: key, Kind: dataflow.Deleted}
}

func tableOf[K comparable, V any](g *dataflow.Graph, name string, all ...dataflow.Update[K, V]) dataflow.Table[K, V] {
	return dataflow.TableOf(dataflowtest.FromSlice(g, name, all))
}

func upsert[K comparable, V any](t testing.TB, to postgres.Target, all ...dataflow.Update[K, V]) error {
	t.Helper()
	return run(t, func(g *dataflow.Graph) { postgres.WriteTable(tableOf(g, "in", all...), "out", to) })
}

func insert[T any](t testing.TB, to postgres.Target, rows ...T) error {
	t.Helper()
	return run(t, func(g *dataflow.Graph) { postgres.Write(dataflowtest.FromSlice(g, "in", rows), "out", to) })
}

type item struct {
	ID   int64
	Name string
}
