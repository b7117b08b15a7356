package sql_test

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"io"
	"iter"
	"log/slog"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A world has the tables of a script in memory. It records what each checkpoint has read and written.
type world struct {
	t    testing.TB
	cfg  actors.Config
	job  *actors.Job
	done chan error
	stop context.CancelFunc
	// sourceOf, if not nil, returns the source of a table.
	sourceOf func(*reader) dataflow.Source[record]

	mu       sync.Mutex
	changed  chan struct{} // is closed and replaced at each change
	logs     map[string][]event
	hasEnded bool
	tables   map[string]*connector.Table
	prepared []*transaction
	declined []uint64 // commits that have left their transactions to the next checkpoint
}

// An event is a row as text. For a table with a key it replaces or deletes the row with that key.
type event struct {
	Values   []string // "NULL" is NULL
	IsDelete bool
}

// A record is an event that has been read, or a change that has been written.
type record struct {
	Row    row.Row
	Weight int64
}

type transaction struct {
	id          int
	table       string
	checkpoint  uint64
	records     []record
	isInterim   bool // checkpoint is a commit between checkpoints
	isCommitted bool
}

func newWorld(t testing.TB) *world {
	w := &world{t: t, changed: make(chan struct{}), logs: map[string][]event{}, tables: map[string]*connector.Table{}}
	w.cfg = actors.Config{Dir: t.TempDir(), Parallelism: 2, CheckpointInterval: 5 * time.Millisecond}
	t.Cleanup(w.kill)
	return w
}

var allCommit = flag.Bool("commits", false, "let each run with kills and rescales commit between checkpoints")

// commitIf lets the flow commit between checkpoints if that is drawn or the flag is set. The world treats these commits
// as checkpoints.
func (w *world) commitIf(isDrawn bool) {
	if !isDrawn && !*allCommit {
		return
	}
	w.cfg.CommitGap, w.cfg.CheckpointInterval = time.Millisecond, time.Minute
	w.cfg.Logger = slog.New(slog.NewTextHandler(io.Discard, &slog.HandlerOptions{ReplaceAttr: w.noteDeclined}))
	w.t.Cleanup(func() {
		all, interim := w.checkpoints(), 0
		for _, transactions := range all {
			if transactions[0].isInterim {
				interim++
			}
		}
		w.t.Logf("%d of %d commits were between checkpoints", interim, len(all))
		if interim == 0 {
			w.t.Error("nothing was committed between checkpoints")
		}
	})
}

// noteDeclined learns from the log of a commit that was too large. Only the faster sinks have prepared for it.
func (w *world) noteDeclined(_ []string, a slog.Attr) slog.Attr {
	if a.Key == "commit" {
		w.update(func() { w.declined = append(w.declined, a.Value.Uint64()) })
	}
	return a
}

func (w *world) update(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
	close(w.changed)
	w.changed = make(chan struct{})
}

// add appends rows whose values are separated by "|". One that begins with "DELETE " deletes its key.
func (w *world) add(table string, rows ...string) {
	w.update(func() {
		for _, r := range rows {
			r, isDelete := strings.CutPrefix(r, "DELETE ")
			w.logs[table] = append(w.logs[table], event{strings.Split(r, "|"), isDelete})
		}
	})
}

func (w *world) flow(script string) *dataflow.Flow {
	return dataflow.Define("sql", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		sql.Run(g, "job.sql", script, map[string]connector.Connector{"mem": w, "print": w, "serve": w, "keeper": keeper{w}})
	}).WithKeyGroups(8)
}

func (w *world) build(script string) (*plan.Graph, error) { return w.flow(script).Build(&struct{}{}) }

func (w *world) start(script string) {
	w.t.Helper()
	g, err := w.build(script)
	w.must(err)
	w.run(g)
}

func (w *world) run(g *plan.Graph) {
	ctx, stop := context.WithCancel(context.Background())
	job, err := actors.New(g, w.cfg)
	done := make(chan error, 1)
	w.job, w.done, w.stop = job, done, stop
	if err != nil {
		done <- err
		return
	}
	go func() { done <- errors.Join(job.Run(ctx), job.Close()) }()
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// wait returns the error of the run.
func (w *world) wait() error {
	err := <-w.done
	w.done = nil
	w.stop()
	return err
}

// kill ends the run without a checkpoint.
func (w *world) kill() {
	if w.done != nil && w.job != nil {
		w.job.Cancel()
		_ = w.wait() // says that it was canceled
	}
}

// end ends the input, and returns the error of the run.
func (w *world) end() error {
	w.update(func() { w.hasEnded = true })
	return w.wait()
}

// await waits until f is true, or returns the error that has ended the run.
func (w *world) await(f func() bool) error {
	for {
		w.mu.Lock()
		ok, changed := f(), w.changed
		w.mu.Unlock()
		if ok {
			return nil
		}
		select {
		case <-changed:
		case err := <-w.done:
			w.done = nil
			return cmp.Or(err, errors.New("the run has ended"))
		}
	}
}

// catchUp waits until all sinks have committed a checkpoint that has all but some events of each table.
func (w *world) catchUp(but int) error {
	return w.await(func() bool {
		read, last := map[string]int{}, uint64(0)
		for _, x := range w.prepared {
			if x.isCommitted {
				read[x.table], last = read[x.table]+len(x.records), max(last, x.checkpoint)
			}
		}
		for name, log := range w.logs {
			if w.tables[name] != nil && read[name] < len(log)-but {
				return false
			}
		}
		return !slices.ContainsFunc(w.prepared, func(x *transaction) bool { return x.checkpoint == last && !x.isCommitted })
	})
}

// checkpoints returns the committed transactions by checkpoint.
func (w *world) checkpoints() (all [][]*transaction) {
	w.mu.Lock()
	defer w.mu.Unlock()
	by := map[uint64][]*transaction{}
	for _, x := range w.prepared {
		for slices.Contains(w.declined, x.checkpoint) {
			x.checkpoint, x.isInterim = x.checkpoint+1, false
		}
		if x.isCommitted {
			by[x.checkpoint] = append(by[x.checkpoint], x)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(by)) {
		all = append(all, by[id])
	}
	return all
}

// A bag has the weights of rows as text, in which equal values look the same.
type bag map[string]int64

func (b bag) add(values []row.Value, weight int64) {
	var texts []string
	for _, v := range values {
		texts = append(texts, "NULL")
		if !v.IsNull() {
			texts[len(texts)-1] = row.Format(row.Canonical(v), time.UTC)
		}
	}
	key := strings.Join(texts, "|")
	if b[key] += weight; b[key] == 0 {
		delete(b, key)
	}
}

// expect waits for all input, and compares the rows of a sink.
func (w *world) expect(table string, rows ...string) {
	w.t.Helper()
	w.must(w.catchUp(0))
	w.compare(table, rows...)
}

func (w *world) compare(table string, rows ...string) {
	w.t.Helper()
	got, want := bag{}, bag{}
	for _, x := range slices.Concat(w.checkpoints()...) {
		for _, r := range x.records {
			if x.table == table {
				got.add(r.Row.Values(), r.Weight)
			}
		}
	}
	for _, r := range rows {
		want[r]++
	}
	if !maps.Equal(got, want) {
		w.t.Fatalf("%s has %v, want %v", table, got, want)
	}
}

// clear empties a sink, as a fill of a real one does.
func (w *world) clear(table string) {
	w.update(func() {
		for _, x := range w.prepared {
			if x.table == table {
				x.records = nil
			}
		}
	})
}

func (w *world) Read(g *dataflow.Graph, t *connector.Table) (connector.Source, error) {
	w.tables[t.Name] = t
	var source dataflow.Source[record] = &reader{w: w, t: t}
	if w.sourceOf != nil {
		source = w.sourceOf(&reader{w: w, t: t})
	}
	in := dataflow.Read(g, t.Step, source, connector.ReadOptions(t, func(r record) row.Row { return r.Row })...)
	dataflow.Write(in, t.Step+"/read", &writer{w: w, table: t.Name})
	if t.Key == nil {
		return connector.Source{Rows: new(dataflow.Map(in, t.Step+"/row", func(r record) row.Row {
			values := r.Row.Values()
			for i, c := range t.Columns {
				if c.IsUnused {
					values[i] = row.Value{}
				}
			}
			return row.Of(values...)
		}))}, nil
	}
	keyed := dataflow.KeyBy(in, t.Step+"/key", func(r record) row.Row { return t.KeyOf(r.Row) })
	return connector.Source{Table: new(dataflow.Upsert(keyed, t.Step+"/rows", func(r record) (row.Row, bool) {
		return r.Row, r.Weight > 0
	}, t.Stored...))}, nil
}

func (w *world) Append(rows dataflow.Stream[row.Row], t *connector.Table, opts ...dataflow.Option) error {
	w.tables[t.Name] = t
	dataflow.Write(dataflow.Map(rows, t.Step+"/record", func(r row.Row) record {
		if values := r.Values(); t.Changes == "weights" {
			return record{row.Of(values[:len(values)-1]...), values[len(values)-1].N}
		}
		return record{r, 1}
	}), t.Step, &writer{w: w, table: t.Name}, opts...)
	return nil
}

func (w *world) Upsert(rows dataflow.Table[row.Row, row.Row], t *connector.Table, opts ...dataflow.Option) error {
	w.tables[t.Name] = t
	dataflow.Write(dataflow.FlatMap(rows.Updates(), t.Step+"/record", func(u dataflow.Update[row.Row, row.Row]) iter.Seq[record] {
		return func(yield func(record) bool) {
			_ = (u.Kind == dataflow.Inserted || yield(record{u.Before, -1})) && (u.Kind == dataflow.Deleted || yield(record{u.After, 1}))
		}
	}), t.Step, &writer{w: w, table: t.Name}, opts...)
	return nil
}

// A reader is a source with one split, and the reader of that.
type reader struct {
	w    *world
	t    *connector.Table
	next int
}

func (r *reader) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: "log"}}, nil
}
func (r *reader) Grows() bool      { return false }
func (r *reader) Replayable() bool { return true }
func (r *reader) Offset() []byte   { return []byte(strconv.Itoa(r.next)) }
func (r *reader) Close() error     { return nil }

func (r *reader) Open(_ context.Context, _ operator.Split, offset []byte) (dataflow.Reader[record], error) {
	next, _ := strconv.Atoi(string(offset))
	return &reader{r.w, r.t, next}, nil
}

func (r *reader) Read(ctx context.Context, in *operator.Intake[record]) error {
	for {
		r.w.mu.Lock()
		log, changed, hasEnded := r.w.logs[r.t.Name][r.next:], r.w.changed, r.w.hasEnded
		r.w.mu.Unlock()
		for _, e := range log[:min(len(log), in.Room(), 2+len(log)/4)] {
			values := make([]row.Value, len(r.t.Columns))
			for i, text := range e.Values {
				if text == "NULL" {
					continue
				}
				var err error
				if values[i], err = row.ParseTrusted(text, r.t.Columns[i].Type, time.UTC); err != nil {
					return operator.Permanent(err)
				}
			}
			in.Slots(1)[0] = record{row.Of(values...), map[bool]int64{false: 1, true: -1}[e.IsDelete]}
			in.Take(1)
			r.next++
		}
		if len(log) > 0 {
			return nil
		} else if hasEnded || r.t.Preload {
			return io.EOF
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// A writer is a transactional sink, and a writer of that.
type writer struct {
	w       *world
	table   string
	records []record
}

func (s *writer) Delivery() operator.Delivery     { return operator.Transactional }
func (s *writer) CommitCost() operator.CommitCost { return operator.Cheap }
func (s *writer) Close() error                    { return nil }

func (s *writer) Recover(context.Context, operator.Recovery) error {
	s.w.update(func() {
		for _, x := range s.w.prepared {
			if x.table == s.table && !x.isCommitted {
				x.checkpoint = math.MaxUint64
			}
		}
	})
	return nil
}

func (s *writer) Open(context.Context, operator.Place) (dataflow.Writer[record], error) {
	return &writer{w: s.w, table: s.table}, nil
}

func (s *writer) Write(_ context.Context, b *operator.Records[record]) error {
	s.records = append(s.records, b.Values...)
	return nil
}

func (s *writer) Prepare(uint64) (operator.Prepared, error) { panic("the writer has PrepareAt") }

func (s *writer) PrepareAt(b operator.Barrier) (operator.Prepared, error) {
	if s.records == nil {
		return nil, nil
	}
	x := &transaction{table: s.table, checkpoint: b.Checkpoint, isInterim: b.Interim, records: s.records}
	s.w.update(func() { x.id, s.w.prepared, s.records = len(s.w.prepared), append(s.w.prepared, x), nil })
	return x, nil
}

func (x *transaction) Persist(context.Context) ([]byte, error) {
	return []byte(strconv.Itoa(x.id)), nil
}

func (s *writer) Commit(_ context.Context, token []byte) error {
	id, err := strconv.Atoi(string(token))
	s.w.update(func() { s.w.prepared[id].isCommitted = true })
	return err
}

// counted returns the sum of a counter in the last run.
func counted(w *world, name string) (n int64) {
	for c, value := range w.job.Stats().Counters {
		if c.Name == name {
			n += value
		}
	}
	return n
}
