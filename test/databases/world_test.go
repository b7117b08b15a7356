//go:build linux

package databases

import (
	"bytes"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow"
)

// A row is a row of a target. The flow has no field for its memo.
type row struct{ name, title, memo string }

// contents has the rows of the tables t and u.
type contents map[string]map[int64]row

const (
	targetColumns = " (id BIGINT PRIMARY KEY, name VARCHAR(40), " +
		"title VARCHAR(40) DEFAULT '', memo VARCHAR(40) DEFAULT '')"
	allContents = "SELECT 't', id, name, title, memo FROM t UNION ALL SELECT 'u', id, name, title, memo FROM u"
)

func (c contents) clone() contents { return contents{"t": maps.Clone(c["t"]), "u": maps.Clone(c["u"])} }

// String has the form of [database.rows].
func (c contents) String() string {
	var all []string
	for table, rows := range c {
		for id, r := range rows {
			all = append(all, fmt.Sprintf("%s|%d|%s|%s|%s", table, id, r.name, r.title, r.memo))
		}
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// A release is a version of the flow. It copies the names whose keys are no multiples of a number.
type release struct {
	table      string // no sink without one
	others     choice
	multiple   int64 // also the version
	isTitled   bool
	isEarly    bool
	hasArchive bool // a further sink writes all names to the table archive
}

// A world has a flow, its database, and a model of both in plain maps. After each commit, and while it waits, it reads
// the database. That must show the model's states, in their order.
type world struct {
	adapter
	release
	t      *testing.T
	cfg    actors.Config
	in     *feed[[]change[int64, string]] // no commit divides a record
	job    *job                           // nil while the flow is stopped
	log    logBuffer
	serial int // for new values

	names  map[int64]string // the flow's table before the filter
	tables contents         // the latest state

	mu      sync.Mutex // held while the database is read, or changed by the test
	allowed []string   // the state that was seen last, and those to come
	isMixed bool       // a state may have rows of the first and of the last one

	copied       atomic.Int64 // rows that the flow has seen in this run
	isSlow       atomic.Bool
	beforeCommit atomic.Pointer[func()]
}

func newWorld(t *testing.T, a adapter) *world {
	a.exec("CREATE TABLE t"+targetColumns, "CREATE TABLE u"+targetColumns)
	w := &world{
		adapter: a, release: release{table: "t", others: deleteOthers, multiple: 2}, t: t,
		in: new(feed[[]change[int64, string]]), names: map[int64]string{},
		tables: contents{"t": {}, "u": {}}, allowed: []string{""},
	}
	w.cfg = w.newState()
	return w
}

func (w *world) newState() actors.Config {
	cfg := newState(w.t)
	cfg.Logger = slog.New(slog.NewTextHandler(&w.log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	cfg.Restart.Attempts = 100
	cfg.Faults = func(point string) {
		if f := w.beforeCommit.Load(); f != nil && point == env.BeforeCommit {
			(*f)()
		} else if point == env.AfterCommit {
			w.observe()
		}
	}
	return cfg
}

func (w *world) changes(g *dataflow.Graph) dataflow.Stream[change[int64, string]] {
	return dataflow.FlatMap(w.in.read(g), "changes", slices.Values[[]change[int64, string]])
}

// define defines the present release of the flow.
func (w *world) define(g *dataflow.Graph) {
	r, names := w.release, tableOf(w.changes(g))
	if r.hasArchive {
		w.named(dataflow.MapRows(names, "all", func(_ int64, name string) (named, bool) { return named{name}, true }),
			"archive", "archive", keepOthers)
	}
	var opts []dataflow.Option
	if r.isEarly {
		opts = append(opts, dataflow.EarlyResults())
	}
	if r.table == "" {
		return
	}
	some := dataflow.MapRows(names, "some", func(id int64, name string) (named, bool) {
		w.copied.Add(1)
		if w.isSlow.Load() { // so that checkpoints divide a fill
			time.Sleep(20 * time.Millisecond)
		}
		return named{name}, id%r.multiple != 0
	}, dataflow.Version(int(r.multiple)))
	if !r.isTitled {
		w.named(some, "out", r.table, r.others, opts...)
		return
	}
	w.titled(dataflow.MapRows(some, "titled", func(_ int64, n named) (titled, bool) {
		return titled{n.Name, strings.ToUpper(n.Name)}, true
	}), "out", r.table, r.others, opts...)
}

// observe reads the database, and reports whether it has the latest state.
func (w *world) observe() (isLatest bool, seen any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	got, err := w.rows(allContents)
	switch i := slices.Index(w.allowed, got); {
	case err != nil:
		w.t.Error(err)
	case got == w.allowed[len(w.allowed)-1]:
		w.allowed = []string{got}
		return true, got
	case i >= 0:
		w.allowed = w.allowed[i:]
	case !w.isMixed || !isMixOf(got, w.allowed[0], w.allowed[len(w.allowed)-1]):
		if !w.t.Failed() {
			w.t.Errorf("a reader sees\n%s\nwant one of\n%s", got, strings.Join(w.allowed, "\n"))
		}
	}
	return w.t.Failed(), got
}

// isMixOf reports whether a state has only rows of two others, and all that these have in common.
func isMixOf(state, before, after string) bool {
	rows, old, next := strings.Fields(state), strings.Fields(before), strings.Fields(after)
	isForeign := func(r string) bool { return !slices.Contains(old, r) && !slices.Contains(next, r) }
	isLost := func(r string) bool { return slices.Contains(next, r) && !slices.Contains(rows, r) }
	return !slices.ContainsFunc(rows, isForeign) && !slices.ContainsFunc(old, isLost)
}

// allow lets readers see a further state.
func (w *world) allow(c contents) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.allowed = append(w.allowed, c.String())
}

// expect makes a state the latest.
func (w *world) expect(c contents) {
	w.tables = c
	w.allow(c)
}

// await waits for the latest state.
func (w *world) await() {
	w.t.Helper()
	w.job.until(w.observe)
	if w.t.Failed() {
		w.t.Fatalf("the log has:\n%s", w.log.take())
	}
}

// written returns the tables after the sink has got the present rows of some keys.
func (w *world) written(keys ...int64) contents {
	c := w.tables.clone()
	for i := 0; i < len(keys) && w.table != ""; i++ {
		id, rows := keys[i], c[w.table]
		switch name, exists := w.names[id]; {
		case id%w.multiple == 0:
		case !exists:
			delete(rows, id)
		case w.isTitled:
			rows[id] = row{name, strings.ToUpper(name), rows[id].memo}
		default:
			rows[id] = row{name, rows[id].title, rows[id].memo}
		}
	}
	return c
}

// filled returns the tables after a backfill.
func (w *world) filled() contents {
	c := w.written(slices.Collect(maps.Keys(w.names))...)
	maps.DeleteFunc(c[w.table], func(id int64, _ row) bool {
		return w.others == deleteOthers && (w.names[id] == "" || id%w.multiple == 0)
	})
	return c
}

func (w *world) newValue(prefix string) string {
	w.serial++
	return fmt.Sprint(prefix, w.serial)
}

// prepare changes the model's names, and returns the input for that and the changed keys. It gives the key 1 and each
// positive key a new name, and deletes the negated ones.
func (w *world) prepare(keys ...int64) (input []change[int64, string], changed []int64) {
	before := maps.Clone(w.names)
	for _, id := range append(keys, 1) {
		if id < 0 {
			delete(w.names, -id)
			input = append(input, del[string](-id))
		} else {
			w.names[id] = w.newValue("n")
			input = append(input, set(id, w.names[id]))
		}
	}
	for _, c := range input {
		if before[c.Key] != w.names[c.Key] {
			changed = append(changed, c.Key)
		}
	}
	return input, changed
}

// change makes one commit, as [world.prepare] describes, and waits for it.
func (w *world) change(keys ...int64) {
	w.t.Helper()
	input, changed := w.prepare(keys...)
	w.expect(w.written(changed...))
	w.in.add(input)
	w.await()
}

// begin starts a new flow, whose first result has the keys from 1 to n.
func (w *world) begin(n int64) {
	w.t.Helper()
	var keys []int64
	for id := range n {
		keys = append(keys, id+1)
	}
	input, _ := w.prepare(keys...)
	w.in.add(input)
	w.backfill()
}

// launch starts the flow, and does not wait.
func (w *world) launch() *job {
	w.t.Helper()
	w.copied.Store(0)
	w.job = start(w.t, w.cfg, w.define)
	return w.job
}

// resume starts the flow, and waits until it has made a commit. So it has passed its checks, and has ended any fill.
func (w *world) resume() {
	w.t.Helper()
	w.launch()
	w.await()
	if w.table != "" {
		w.change()
	}
}

// backfill starts the flow, which must write all rows.
func (w *world) backfill() {
	w.t.Helper()
	w.expect(w.filled())
	w.resume()
}

func (w *world) stop() {
	w.t.Helper()
	if w.job != nil {
		w.job.stop()
	}
	w.job = nil
}

// refuse starts the flow, which must fail and change nothing.
func (w *world) refuse(part string) error {
	w.t.Helper()
	err := w.launch().wait()
	w.job = nil
	wantError(w.t, err, part)
	w.observe()
	return err
}

// killAtEnd kills a run when the last checkpoint of its fill is durable, and not committed.
func (w *world) killAtEnd() {
	w.t.Helper()
	interval := w.cfg.CheckpointInterval
	w.cfg.CheckpointInterval = time.Hour
	w.kill(func() bool { return int(w.copied.Load()) >= len(w.names) })
	w.cfg.CheckpointInterval = interval
}

// killInMiddle kills a run at its second checkpoint with rows of its fill.
func (w *world) killInMiddle() {
	w.t.Helper()
	w.isSlow.Store(true)
	var before int64
	w.kill(func() bool {
		isSecond := before > 0
		before = w.copied.Load()
		return isSecond || int(before) >= len(w.names)
	})
	w.isSlow.Store(false)
}

// kill starts the flow, and kills it before the first commit at which a condition holds.
func (w *world) kill(isDue func() bool) {
	w.t.Helper()
	var isReached atomic.Bool
	killed := make(chan struct{})
	release := sync.OnceFunc(func() { close(killed) })
	w.beforeCommit.Store(new(func() {
		if isReached.Load() || isDue() {
			isReached.Store(true)
			<-killed
		}
	}))
	j := w.launch()
	defer release()
	j.until(func() (bool, any) { return isReached.Load(), w.copied.Load() })

	// A commit may begin while the job ends, so the ledger is locked until then.
	tx, err := w.pool.Begin()
	must(w.t, err)
	defer tx.Rollback()
	_, err = tx.Exec("UPDATE flyball_ledger SET checkpoint = checkpoint")
	must(w.t, err)
	j.Cancel()
	release()
	j.wait()
	w.beforeCommit.Store(nil)
	w.job = nil
	w.observe()
}

// tamper changes the database as another client does, and the model with it.
func (w *world) tamper(c contents, f func()) {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
	w.tables, w.allowed = c, []string{c.String()}
}

// insert returns the statements that add rows to a table.
func insert(table string, rows map[int64]row) (all []string) {
	for id, r := range rows {
		all = append(all,
			fmt.Sprintf("INSERT INTO %s VALUES (%d, '%s', '%s', '%s')", table, id, r.name, r.title, r.memo))
	}
	return all
}

// addOthers adds rows to a table, unless it has their keys.
func (w *world) addOthers(table string, keys ...int64) {
	c, added := w.tables.clone(), map[int64]row{}
	for _, id := range keys {
		if _, exists := c[table][id]; !exists {
			added[id] = row{name: "other", memo: "old"}
		}
	}
	maps.Copy(c[table], added)
	w.tamper(c, func() { w.transact(insert(table, added)...) })
}

// annotate gives each row a memo.
func (w *world) annotate() {
	c, memo := w.tables.clone(), w.newValue("m")
	for _, rows := range c {
		for id, r := range rows {
			rows[id] = row{r.name, r.title, memo}
		}
	}
	w.tamper(c, func() { w.exec("UPDATE t SET memo = '"+memo+"'", "UPDATE u SET memo = '"+memo+"'") })
}

// A logBuffer collects the warnings of a flow.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

// take returns the text since the last call.
func (b *logBuffer) take() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return string(b.text.Next(b.text.Len()))
}
