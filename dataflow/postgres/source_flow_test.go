//go:build linux

package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// A feedFlow is a flow with one feed, which a test starts and stops on one state directory.
type feedFlow struct {
	pgtest.DB
	t      *testing.T
	from   postgres.Database
	opts   []dataflow.ReadOption[postgres.Event]
	tables []func(*postgres.Feed)
	config actors.Config
	groups int // key groups; 0 for the default
	log    feedLog
	out    map[string]*dataflowtest.Collected[feedLine]

	job    *actors.Job
	source any
	cancel context.CancelFunc
	done   chan struct{}
	err    error // of the run, once done is closed
}

// A feedLine is an update or a change, with rows in the format of [pgtest.DB.Rows].
type feedLine struct {
	Op, Key, Before, Row string
	Commit               uint64
}

type feedLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *feedLog) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *feedLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func newFeedFlow(t *testing.T, db pgtest.DB) *feedFlow {
	f := &feedFlow{
		DB: db, t: t, from: postgres.Database{URL: db.Owner},
		out:  map[string]*dataflowtest.Collected[feedLine]{},
		opts: []dataflow.ReadOption[postgres.Event]{postgres.SmallSteps(100)},
	}
	f.config = actors.Config{
		Dir: t.TempDir(), Parallelism: 2, CheckpointInterval: 100 * time.Millisecond,
		Logger: slog.New(slog.NewTextHandler(&f.log, nil)),
	}
	t.Cleanup(func() { _ = f.end() })
	return f
}

// feedText formats the fields of a struct, or a value.
func feedText(value any) string {
	v := reflect.ValueOf(value)
	switch {
	case v.Kind() == reflect.Pointer && v.IsNil():
		return "NULL"
	case v.Kind() == reflect.Pointer:
		return feedText(v.Elem().Interface())
	case v.Kind() != reflect.Struct:
		return fmt.Sprint(value)
	}
	var cells []string
	for i := range v.NumField() {
		cells = append(cells, feedText(v.Field(i).Interface()))
	}
	return strings.Join(cells, "|")
}

func (f *feedFlow) collect(step string, lines dataflow.Stream[feedLine], opts ...dataflow.Option) {
	if f.out[step] == nil {
		f.out[step] = dataflowtest.NewCollected[feedLine]()
	}
	dataflow.Write(lines, step+"-out", f.out[step].Sink(), opts...)
}

// feedTable adds a table, whose step has the table's name.
func feedTable[K comparable, V any](f *feedFlow, table string, opts ...postgres.TableOption) {
	step := feedStep(table)
	f.tables = append(f.tables, func(feed *postgres.Feed) {
		updates := postgres.ReadTable[K, V](feed, step, table, opts...).Updates()
		f.collect(step, dataflow.Map(updates, step+"-text", func(u dataflow.Update[K, V]) feedLine {
			return feedLine{Op: u.Kind.String(), Key: feedText(u.Key), Row: feedText(u.After)}
		}))
	})
}

// feedChanges adds the changes of a table. Each is called with each change.
func feedChanges[K comparable, V any](f *feedFlow, table string, each func(), opts ...postgres.TableOption) {
	step, one := feedStep(table), dataflow.Parallelism(1)
	f.tables = append(f.tables, func(feed *postgres.Feed) {
		changes := postgres.ReadChanges[K, V](feed, step, table, opts...)
		f.collect(step, dataflow.Map(changes, step+"-text", func(c postgres.Change[K, V]) feedLine {
			if each != nil {
				each()
			}
			row := strings.Join(append([]string{feedText(c.Row)}, c.Unchanged...), " without ")
			return feedLine{string(c.Op), feedText(c.Key), feedText(c.Before), row, c.Commit}
		}, one), one)
	})
}

func feedStep(table string) string {
	return strings.Map(func(r rune) rune {
		if r < 'a' || r > 'z' {
			return -1
		}
		return r
	}, table)
}

func (f *feedFlow) start() {
	f.t.Helper()
	flow := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		feed := postgres.Follow(g, "feed", f.from, f.opts...)
		for _, add := range f.tables {
			add(feed)
		}
	})
	if f.groups > 0 {
		flow = flow.WithKeyGroups(f.groups)
	}
	g, err := flow.Build(flow.Params())
	if err == nil {
		f.job, err = actors.New(g, f.config)
	}
	if err != nil {
		f.t.Fatal(err)
	}
	f.source = g.Step("feed").End()
	ctx, cancel := context.WithCancel(context.Background())
	f.cancel, f.done = cancel, make(chan struct{})
	go func() {
		defer close(f.done)
		f.err = f.job.Run(ctx)
	}()
}

// end stops the flow with a checkpoint, unless it has ended, and returns its error.
func (f *feedFlow) end() error {
	if f.job == nil {
		return nil
	}
	f.cancel()
	<-f.done
	if err := f.job.Close(); err != nil {
		f.t.Error(err)
	}
	f.job = nil
	return f.err
}

func (f *feedFlow) stop() {
	f.t.Helper()
	if err := f.end(); err != nil {
		f.t.Fatal(err)
	}
}

// crash ends the flow without a checkpoint.
func (f *feedFlow) crash() {
	f.job.Cancel()
	_ = f.end()
}

const feedPatience = 2 * time.Minute

// await waits until missing returns "". Each portion of a sweep counts as progress: a sweep takes a checkpoint for
// each, so that it may last for minutes on a busy machine.
func (f *feedFlow) await(missing func() string) {
	f.t.Helper()
	err := wait.Until(f.done, func() (bool, any) {
		what := missing()
		portions := strings.Count(f.log.String(), "deleting the rows that are gone")
		return what == "", fmt.Sprintf("after %d portions of sweeps: %s", portions, what)
	})
	if errors.Is(err, wait.ErrEnded) {
		f.t.Errorf("the flow has ended with %v", f.err)
	}
	if err != nil {
		f.t.Fatalf("%.2000s\n%s", err, &f.log)
	}
}

func (f *feedFlow) awaitThat(what string, holds func() bool) {
	f.t.Helper()
	f.await(func() string {
		if holds() {
			return ""
		}
		return "no " + what
	})
}

// awaitRows waits until the output of a table amounts to the rows of a query.
func (f *feedFlow) awaitRows(table, query string) {
	f.t.Helper()
	want := slices.Sorted(slices.Values(f.Rows(query)))
	f.await(func() string {
		rows := map[string]string{}
		for _, l := range f.lines(table) {
			rows[l.Key] = l.Row
			switch l.Op {
			case "delete":
				delete(rows, l.Key)
			case "truncate", "gap":
				clear(rows)
			}
		}
		if got := slices.Sorted(maps.Values(rows)); !slices.Equal(got, want) {
			return fmt.Sprintf("table %s has %d rows, want %d:\n%.60q\n%.60q", table, len(got), len(want), got, want)
		}
		return ""
	})
}

func (f *feedFlow) lines(table string) []feedLine { return f.out[feedStep(table)].Values() }

// awaitChanges waits for changes in the form "op key before row".
func (f *feedFlow) awaitChanges(table string, want ...string) {
	f.t.Helper()
	f.awaitThat("changes", func() bool { return len(f.lines(table)) >= len(want) })
	var got []string
	for _, l := range f.lines(table) {
		got = append(got, strings.Join([]string{l.Op, l.Key, l.Before, l.Row}, " "))
	}
	if !slices.Equal(got, want) {
		f.t.Fatalf("got the changes\n%.80q, want\n%.80q", got, want)
	}
}

func (f *feedFlow) gauge(name string) float64 {
	return f.job.Stats().Gauges[stats.CounterKey{Step: "feed", Name: name}]
}

func (f *feedFlow) counter(name string) int64 {
	return f.job.Stats().Counters[stats.CounterKey{Step: "feed", Name: name}]
}

// startConsistent starts the flow, and waits for the end of its snapshot.
func (f *feedFlow) startConsistent() {
	f.t.Helper()
	f.start()
	f.awaitThat("end of the snapshot", func() bool { return f.gauge("consistent") == 1 })
}

// awaitWait waits until the flow shows that it waits for something.
func (f *feedFlow) awaitWait(text string) {
	f.t.Helper()
	f.awaitThat("wait for "+text, func() bool {
		return slices.ContainsFunc(f.job.Stats().Waits, func(w stats.Wait) bool {
			return strings.Contains(w.For, text)
		})
	})
}

// awaitFailure waits until the flow has stopped for good with an error that has some texts, and returns the error.
func (f *feedFlow) awaitFailure(texts ...string) string {
	f.t.Helper()
	select {
	case <-f.done:
	case <-time.After(feedPatience):
	}
	s := f.job.Stats()
	message := fmt.Sprint(f.end())
	for _, text := range texts {
		if !strings.Contains(message, text) || s.Restarts() > 0 {
			f.t.Fatalf("the flow has ended after %d restarts with %s, want %q\n%s", s.Restarts(), message, text, &f.log)
		}
	}
	return message
}

// mend runs the statement at the end of the flow's error, and returns it.
func (f *feedFlow) mend(texts ...string) string {
	f.t.Helper()
	message := f.awaitFailure(append(texts, "run: ")...)
	statement := message[strings.LastIndex(message, "run: ")+len("run: "):]
	f.Exec(statement)
	return statement
}

func (f *feedFlow) slot() string {
	return f.Value("SELECT slot_name FROM pg_replication_slots WHERE database = current_database()")
}

// A feedItem is a row of the table in feedItems.
type feedItem struct{ ID, N int }

const feedItems = "CREATE TABLE items (id int PRIMARY KEY, n int NOT NULL); INSERT INTO items VALUES (1, 0), (2, 0)"

// newItemFlow returns a flow that reads the table of feedItems.
func newItemFlow(t *testing.T, db pgtest.DB) *feedFlow {
	db.Exec(feedItems)
	f := newFeedFlow(t, db)
	feedTable[int, feedItem](f, "items")
	return f
}

// changeItems changes the table of feedItems, and waits until the flow has it.
func (f *feedFlow) changeItems() {
	f.t.Helper()
	f.Exec("UPDATE items SET n = n + 1")
	f.awaitRows("items", "SELECT id, n FROM items")
}
