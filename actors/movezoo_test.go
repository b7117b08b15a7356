package actors

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// A zoo is a flow with one of several parts, which together have all kinds of steps. Its input takes about a second.
type zoo struct {
	*world  // all parts read its left source
	part    zooPart
	dir     string // of the state
	endless bool
	old     int // records of the left source for which the flow adds one of long ago

	seen    *ledger[ev] // the records of all sources
	tooLate *ledger[ev]
	results map[string]*ledger[flatRow]
}

// A zooPart adds steps to a zoo, and has the models of their results.
type zooPart struct {
	name   string
	build  func(z *zoo, in dataflow.Stream[ev]) // nil for the steps of the world
	models map[string]model
}

var zooParts = []zooPart{
	{"windows, joins and timers", nil, nil},
	{"held records", (*zoo).buildHeld, map[string]model{
		"kept": windows(2, 1), "delayed": windows(1, 1), "at-barrier": windows(1, 1), "at-end": windows(1, 1),
	}},
	{"processing time and late records", (*zoo).buildClocks, map[string]model{
		"clock-tumbling": perKey(1), "clock-sliding": perKey(3), "clock-session": perKey(1), "old": perKey(0),
	}},
	{"tables and edges", (*zoo).buildTables, map[string]model{
		"combined": windows(1, 1), "broadcast": windows(1, 2), "rolling": perKey(1),
		"table": func(e ev, rows map[flatRow]int64) { rows[flatRow{Key: int64(e.Key % 3)}]++ },
		"ttl":   func(e ev, rows map[flatRow]int64) { rows[flatRow{Key: int64(e.Key), Start: e.At / 1000 * 1000}] = 0 },
	}},
}

// flatRow is a flat that a sink can take.
type flatRow struct{ Key, Start, End, Value int64 }

const zooKeys, zooGroups = 20, 8

// newZoo returns a zoo. Any 16 seeds in a row have each part with endless and finite splits, on one host and on three.
func newZoo(t *testing.T, seed uint64) *zoo {
	r := rand.New(rand.NewPCG(seed, 6))
	z := &zoo{
		world: newWorld(seed, 1), part: zooParts[seed%4], dir: t.TempDir(), endless: (seed/2+seed/8)%2 == 0,
		seen: newLedger[ev](), tooLate: newLedger[ev](), results: map[string]*ledger[flatRow]{},
	}
	z.chaos.left = map[string]int{}
	z.left, z.events = pacedScript(r, 7, 500, z.endless)
	z.right, z.others = pacedScript(r, 2, 150, z.endless)
	for name := range z.part.models {
		z.results[name] = newLedger[flatRow]()
	}
	if !z.endless { // one input ends while the other one goes on
		for _, cues := range z.right.splits {
			for i := range cues {
				cues[i].wait /= 3
			}
		}
		z.drift = -1
	}
	if z.part.build != nil {
		z.others = nil
	}
	return z
}

// run starts a job of the zoo. With some seeds its state is on disk.
func (z *zoo) run(t *testing.T, seed uint64, faults func(point string)) *running {
	cfg := Config{
		Dir: z.dir, Parallelism: 2, Hosts: 1 + 2*int((seed+seed/4)%2), CheckpointInterval: 200 * time.Millisecond,
		Restart: RestartPolicy{Attempts: 100, UserAttempts: 100}, StoreBytes: 16 << 20, Faults: faults,
	}
	if seed%3 != 2 {
		cfg = spilling(cfg)
	}
	return runJob(t, cfg, z.build, withKeyGroups(zooGroups))
}

// pacedScript is script with more keys, and splits that take a second each.
func pacedScript(r *rand.Rand, splits, n int, endless bool) (*scripted, []ev) {
	s, all := script(r, splits, n)
	s.endless, s.grows = endless, endless
	for i := range all {
		all[i].Key = r.IntN(zooKeys)
	}
	for _, cues := range s.splits {
		for i := range cues {
			cues[i] = cue{ev: all[cues[i].ev.N]}
			if i%2 == 0 {
				cues[i].wait = 2 * time.Second / time.Duration(len(cues))
			}
		}
	}
	return s, all
}

// failSoon lets the next call of some kind fail.
func (c *chaos) failSoon(what string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.left[what+" at once"]++
}

// drainAtEnd drains an endless job when all input has reached its sinks.
func (z *zoo) drainAtEnd(j *Job) {
	if z.endless && len(z.seen.all()) == len(z.events)+len(z.others) {
		j.Drain()
	}
}

// delayer holds each record back for some milliseconds of processing time.
type delayer struct{ held dataflow.MapState[int64, ev] }

func newDelayer() *delayer { return &delayer{dataflow.NewMapState[int64, ev]("held")} }

func (d *delayer) Process(c *dataflow.Context[int, ev], e ev) error {
	at := c.Now().Truncate(time.Millisecond).Add(time.Duration(1+e.Key*2)*time.Millisecond + time.Duration(e.N))
	c.SetProcessingTimer(at)
	return d.held.Put(c, at.UnixNano(), e)
}

func (d *delayer) OnProcessingTimer(c *dataflow.Context[int, ev], at time.Time) error {
	e, ok, err := d.held.Get(c, at.UnixNano())
	if !ok {
		return errors.Join(err, fmt.Errorf("a timer at %v without a record", at))
	}
	c.EmitAt(e, evTime(e))
	return d.held.Delete(c, at.UnixNano())
}

// firstOfBucket emits the start of each bucket of event time in which a key has records. It forgets them after a while.
type firstOfBucket struct {
	seen dataflow.MapState[int64, bool]
}

func newFirstOfBucket() *firstOfBucket {
	return &firstOfBucket{dataflow.NewMapState[int64, bool]("seen", dataflow.TTL(3*bucketMillis*time.Millisecond))}
}

func (f *firstOfBucket) Process(c *dataflow.Context[int, flatRow], e ev) error {
	start := e.At / bucketMillis * bucketMillis
	_, seen, err := f.seen.Get(c, start)
	if !seen {
		c.Emit(flatRow{Key: int64(e.Key), Start: start})
	}
	return errors.Join(err, f.seen.Put(c, start, true))
}

// echoSink is a ledger whose writers emit the records that they write.
type echoSink struct {
	*ledger[ev]
	c *chaos
}

func (s echoSink) Open(ctx context.Context, p operator.Place) (dataflow.Writer[ev], error) {
	w, err := s.ledger.Open(ctx, p)
	return echoWriter{chaosWriter[ev]{w, s.c}}, err
}

type echoWriter struct{ chaosWriter[ev] }

func (w echoWriter) WriteEmit(
	ctx context.Context, b *operator.Records[ev], emit func(ev, operator.Timestamp) error,
) error {
	err := errors.Join(w.c.fails("write at once", 1), w.Write(ctx, b))
	for i, e := range b.Values {
		err = errors.Join(err, emit(e, b.Times[i]))
	}
	return err
}

func keyOfEv(e ev) int { return e.Key }

func rowOfPane(p pane) flatRow {
	return flatRow{int64(p.Key), p.Start.UnixMilli(), p.End.UnixMilli(), p.Value}
}

func (z *zoo) build(g *dataflow.Graph) {
	seen := echoSink{z.seen, z.chaos}
	if z.part.build == nil {
		left, right := z.buildSteps(g)
		dataflow.Through[ev, ev](dataflow.Union(left, "both", right), "echo", seen)
		return
	}
	in := dataflow.Read(g, "in", z.left, dataflow.EventTime(evTime, disorder*time.Millisecond),
		dataflow.MaxDrift[ev](z.drift))
	z.part.build(z, dataflow.Through[ev, ev](dataflow.Rebalance(in), "echo", seen))
}

func (z *zoo) buildTables(in dataflow.Stream[ev]) {
	byKey := dataflow.KeyBy(in, "keys", keyOfEv)
	z.count("combined", dataflow.Window(byKey, window.Tumbling(time.Second)), true)
	z.write("ttl", dataflow.Process(byKey, "ttl", newFirstOfBucket))
	counts := dataflow.Rolling(byKey, "rolling", agg.Count[ev]())
	z.write("rolling", dataflow.Map(counts, "rolling-rows", func(e dataflow.Entry[int, int64]) flatRow {
		return flatRow{Key: int64(e.Key), Value: e.Value}
	}))

	table := dataflow.Regroup(dataflow.Fold(byKey, "fold", agg.Count[ev]()), "regroup",
		func(key int, _ int64) int { return key % 3 }, agg.Sum(func(n int64) int64 { return n }))
	type update = dataflow.Update[int, int64]
	last := dataflow.Latest(table.Updates(), "last", func(u update) int { return u.Key }, dataflow.AtEnd())
	z.write("table", dataflow.Map(last, "table-rows", func(u update) flatRow {
		return flatRow{Key: int64(u.Key), Value: u.After}
	}))

	copies := dataflow.Map(dataflow.Broadcast(in), "copies", func(e ev) ev { return e }, dataflow.Parallelism(2))
	z.count("broadcast", dataflow.Window(dataflow.KeyBy(copies, "copy-keys", keyOfEv, dataflow.Parallelism(2)),
		window.Tumbling(time.Second)), false)
}

var clockWindows = map[string]window.Spec{
	"clock-tumbling": window.Tumbling(10 * time.Millisecond).ProcessingTime(),
	"clock-sliding":  window.Sliding(30*time.Millisecond, 10*time.Millisecond).ProcessingTime(),
	"clock-session":  window.Session(15 * time.Millisecond).ProcessingTime(),
}

// buildHeld adds windows behind steps that hold records back: in the same task, and in the next one.
func (z *zoo) buildHeld(in dataflow.Stream[ev]) {
	delayed := dataflow.Process(dataflow.KeyBy(in, "keys", keyOfEv), "delay", newDelayer)
	kept := dataflow.KeepKey(delayed, "kept-keys", keyOfEv)
	z.count("kept", dataflow.Window(kept, window.Sliding(2*time.Second, time.Second)), false)
	again := dataflow.KeyBy(dataflow.Map(delayed, "same", func(e ev) ev { return e }), "keys-again", keyOfEv)
	z.count("delayed", dataflow.Window(again, window.Tumbling(time.Second)), false)

	releases := map[string]dataflow.Release{"at-barrier": dataflow.AtBarrier(), "at-end": dataflow.AtEnd()}
	for _, name := range slices.Sorted(maps.Keys(releases)) {
		each := dataflow.Latest(in, name+"-latest", func(e ev) int { return e.N }, releases[name])
		z.count(name, dataflow.Window(dataflow.KeyBy(each, name+"-keys", keyOfEv), window.Tumbling(time.Second)), false)
	}
}

// isBackdated reports whether the flow adds a record of long ago for a record. Event time has then passed that.
func isBackdated(e ev) bool { return e.N > 400 && e.N%3 == 0 }

type backdater struct{}

func (backdater) Process(c *dataflow.Context[int, ev], e ev) error {
	if isBackdated(e) {
		c.EmitAt(e, time.UnixMilli(0))
	}
	return nil
}

// buildClocks adds windows of processing time, and a window that gets only records that are late without a move.
func (z *zoo) buildClocks(in dataflow.Stream[ev]) {
	byKey := dataflow.KeyBy(in, "keys", keyOfEv)
	for name, spec := range clockWindows {
		z.write(name, dataflow.Map(dataflow.Aggregate(dataflow.Window(byKey, spec), name, agg.Count[ev]()),
			name+"-rows", rowOfPane))
	}

	z.old = len(slices.DeleteFunc(slices.Clone(z.events), func(e ev) bool { return !isBackdated(e) }))
	old := dataflow.Process(byKey, "old", func() *backdater { return &backdater{} })
	cut := dataflow.Window(dataflow.KeyBy(old, "old-keys-again", keyOfEv), window.Tumbling(time.Millisecond))
	z.write("old", dataflow.Map(dataflow.Aggregate(cut, "old-count", agg.Count[ev]()), "old-rows", rowOfPane))
	dataflow.Write(dataflow.Late(cut, "old-late"), "old-late-out", z.tooLate)
}

// count counts the records in windows. None of them may be late.
func (z *zoo) count(name string, w dataflow.Windowed[int, ev], combines bool) {
	if combines {
		sums := dataflow.Aggregate(dataflow.Combine(w, name+"-combine", agg.Count[ev]()), name,
			agg.Sum(func(n int64) int64 { return n }))
		z.write(name, dataflow.Map(sums, name+"-rows", rowOfPane))
		return
	}
	z.write(name, dataflow.Map(dataflow.Aggregate(w, name, agg.Count[ev]()), name+"-rows", rowOfPane))
	dataflow.Write(dataflow.Late(w, name+"-late"), name+"-late-out", z.late)
}

func (z *zoo) write(name string, s dataflow.Stream[flatRow]) {
	dataflow.Write(s, name+"-out", chaosSink[flatRow]{z.results[name], z.chaos})
}

// A model adds a record to the values of the rows that a step emits.
type model func(e ev, rows map[flatRow]int64)

// windows counts each record some times in windows that begin each second.
func windows(seconds, copies int64) model {
	return func(e ev, rows map[flatRow]int64) {
		for start := e.At / 1000 * 1000; start > e.At-seconds*1000; start -= 1000 {
			rows[flatRow{Key: int64(e.Key), Start: start, End: start + seconds*1000}] += copies
		}
	}
}

// perKey counts each record some times for its key.
func perKey(copies int64) model {
	return func(e ev, rows map[flatRow]int64) {
		for range copies {
			rows[flatRow{Key: int64(e.Key)}]++
		}
	}
}

// got returns the values of the rows that a step has emitted, in the form of its model.
func (z *zoo) got(t *testing.T, name string) map[flatRow]int64 {
	t.Helper()
	rows, seen := map[flatRow]int64{}, map[flatRow]bool{}
	_, byClock := clockWindows[name]
	for _, row := range z.results[name].all() {
		id, value := flatRow{Key: row.Key, Start: row.Start, End: row.End}, row.Value
		switch {
		case name == "rolling": // with each count once, the number of rows is the last count
			row, id, value = id, row, 1
		case byClock:
			row = flatRow{Key: row.Key}
		default:
			row = id
		}
		if seen[id] {
			t.Errorf("%s: %+v came twice", name, id)
		}
		seen[id] = true
		rows[row] += value
	}
	return rows
}

func (z *zoo) check(t *testing.T) {
	t.Helper()
	if z.part.build != nil {
		clear(z.panes)
	}
	z.world.check(t)
	for name, add := range z.part.models {
		want, got := map[flatRow]int64{}, z.got(t, name)
		for _, e := range z.events {
			add(e, want)
		}
		if maps.Equal(got, want) {
			continue
		}
		t.Errorf("%s: got %d rows, which differ from the %d of the model", name, len(got), len(want))
		for row, value := range want {
			if got[row] != value {
				t.Errorf("%s: %+v has the value %d, want %d", name, row, got[row], value)
				break
			}
		}
	}

	if got := len(z.tooLate.all()); got != z.old {
		t.Errorf("%d records of long ago were late, want %d", got, z.old)
	}
	var numbers []int
	for _, e := range z.seen.all() {
		numbers = append(numbers, e.N)
	}
	wantNumbers(t, numbers, func(n int) int {
		if n < len(z.others) {
			return 2
		}
		return 1
	}, len(z.events))
}
