package dataflow_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// mark is a record with a number and its event time in milliseconds.
type mark struct {
	ID int
	At int64
}

const (
	milli    = time.Millisecond
	disorder = 300 * milli
)

func (m mark) time() time.Time { return time.UnixMilli(m.At) }

// marks returns n records over n*10 ms. They are out of order by less than
// disorder.
func marks(n int) []mark {
	r := rand.New(rand.NewPCG(1, uint64(n)))
	all := make([]mark, n)
	for i := range all {
		all[i] = mark{i, int64(i)*10 + r.Int64N(disorder.Milliseconds())}
	}
	return all
}

func id(m mark) int    { return m.ID }
func group(m mark) int { return m.ID % 5 }

// keeper is a processor that keeps each record until a timer fires and then emits
// it with its own event time.
type keeper struct {
	kept dataflow.List[mark]
	// wait is the length of the timer in processing time. If it is 0, the timer
	// fires at the event time of the record.
	wait time.Duration
}

func (k *keeper) Process(c *dataflow.Context[int, mark], m mark) error {
	if k.wait == 0 {
		c.SetTimer(c.Time())
	} else {
		c.SetProcessingTimer(c.Now().Truncate(k.wait).Add(k.wait))
	}
	return k.kept.Append(c, m)
}

func (k *keeper) OnTimer(c *dataflow.Context[int, mark], _ time.Time) error {
	for _, m := range k.kept.All(c) {
		if m.At <= c.Time().UnixMilli() {
			c.Emit(m)
		}
	}
	return nil
}

func (k *keeper) OnProcessingTimer(c *dataflow.Context[int, mark], _ time.Time) error {
	for _, m := range k.kept.All(c) {
		c.EmitAt(m, m.time())
	}
	return k.kept.Clear(c)
}

// keepRecords returns a step with a keeper for each key.
func keepRecords(
	key func(mark) int, wait time.Duration,
) func(s dataflow.Stream[mark]) dataflow.Stream[mark] {
	return func(s dataflow.Stream[mark]) dataflow.Stream[mark] {
		return dataflow.Process(dataflow.KeyBy(s, "by-key", key), "keep", func() *keeper {
			return &keeper{dataflow.NewList[mark]("kept"), wait}
		})
	}
}

// reminding emits the last record with the event time of the processing-time timer
// that it sets.
type reminding struct {
	last dataflow.Value[mark]
	wait time.Duration
}

func (r *reminding) Process(c *dataflow.Context[int, mark], m mark) error {
	c.SetProcessingTimer(c.Now().Add(r.wait))
	return r.last.Set(c, m)
}

func (r *reminding) OnProcessingTimer(c *dataflow.Context[int, mark], _ time.Time) error {
	m, err := r.last.Get(c)
	c.Emit(m)
	return err
}

func remind(wait time.Duration) func(s dataflow.Stream[mark]) dataflow.Stream[mark] {
	return func(s dataflow.Stream[mark]) dataflow.Stream[mark] {
		return dataflow.Process(dataflow.KeyBy(s, "by-id", id), "remind", func() *reminding {
			return &reminding{dataflow.NewValue[mark]("last"), wait}
		})
	}
}

// latest returns a step that holds back every record, because each one has a key of
// its own.
func latest(name string, when dataflow.Release) func(s dataflow.Stream[mark]) dataflow.Stream[mark] {
	return func(s dataflow.Stream[mark]) dataflow.Stream[mark] {
		return dataflow.Latest(s, name, id, when)
	}
}

// holders are steps that hold records back. Each of them emits every record once,
// with its event time.
var holders = []struct {
	name string
	hold func(s dataflow.Stream[mark]) dataflow.Stream[mark]
}{
	{"latest at the end", latest("held", dataflow.AtEnd())},
	{"latest at a barrier", latest("held", dataflow.AtBarrier())},
	{"latest of latest", func(s dataflow.Stream[mark]) dataflow.Stream[mark] {
		return latest("again", dataflow.AtEnd())(latest("held", dataflow.AtBarrier())(s))
	}},
	{"kept for milliseconds", keepRecords(group, 3*milli)},
	{"kept for hours", keepRecords(group, time.Hour)},
	{"kept until event time", keepRecords(id, 0)},
	{"reminded in milliseconds", remind(3 * milli)},
	{"reminded in hours", remind(time.Hour)},
}

// eventTimeStep is a step that depends on event time and follows a step that holds records
// back. Its output is text and includes late records. The oracle computes the
// expected output from the records.
type eventTimeStep struct {
	name   string
	use    func(held, direct dataflow.Stream[mark]) dataflow.Stream[string]
	oracle func(all []mark) []string
}

// counted returns a step that counts the records of each group in windows.
func counted(name string, spec window.Spec) func(held, _ dataflow.Stream[mark]) dataflow.Stream[string] {
	return func(held, _ dataflow.Stream[mark]) dataflow.Stream[string] {
		w := dataflow.Window(dataflow.KeyBy(held, name+"/by-group", group), spec)
		panes := dataflow.Map(dataflow.Aggregate(w, name, agg.Count[mark]()), name+"/text",
			func(p window.Pane[int, int64]) string {
				return fmt.Sprint(p.Key, " ", p.Start.UnixMilli(), ": ", p.Value)
			})
		return dataflow.Union(panes, name+"/all", late(w, name))
	}
}

func late(w dataflow.Windowed[int, mark], name string) dataflow.Stream[string] {
	return dataflow.Map(dataflow.Late(w, name+"/late"), name+"/late/text",
		func(m mark) string { return fmt.Sprint("late: ", m) })
}

// inWindows is the oracle of counted for windows of the given size that start every
// slide.
func inWindows(size, slide int64) func(all []mark) []string {
	return func(all []mark) (text []string) {
		n := map[[2]int64]int{}
		for _, m := range all {
			for start := m.At - m.At%slide; start > m.At-size; start -= slide {
				n[[2]int64{int64(group(m)), start}]++
			}
		}
		for w, n := range n {
			text = append(text, fmt.Sprint(w[0], " ", w[1], ": ", n))
		}
		return text
	}
}

// inSessions is the oracle of counted for session windows.
func inSessions(gap int64) func(all []mark) []string {
	return func(all []mark) (text []string) {
		all = slices.Clone(all)
		slices.SortFunc(all, func(a, b mark) int { return int(a.At - b.At) })
		for g := range 5 {
			start, last, n := int64(0), int64(0), 0
			for _, m := range append(all, mark{g - 5, 1 << 50}) {
				if group(m) != g && m.ID >= 0 {
					continue
				}
				if n > 0 && m.At-last >= gap {
					text = append(text, fmt.Sprint(g, " ", start, ": ", n))
					n = 0
				}
				if n == 0 {
					start = m.At
				}
				last, n = m.At, n+1
			}
		}
		return text
	}
}

// echo emits each record again when event time has advanced by a second, and
// reports late records.
type echo struct{ last dataflow.Value[mark] }

func (e *echo) Process(c *dataflow.Context[int, string], m mark) error {
	if !c.Time().Equal(m.time()) || c.Time().Before(c.Watermark()) {
		c.Emit(fmt.Sprint("late: ", m, " at ", c.Time(), " after ", c.Watermark()))
	}
	c.SetTimer(c.Time().Add(time.Second))
	return e.last.Set(c, m)
}

func (e *echo) OnTimer(c *dataflow.Context[int, string], at time.Time) error {
	m, err := e.last.Get(c)
	c.Emit(fmt.Sprint(m, " at ", at.UnixMilli()))
	return err
}

var eventTimeSteps = []eventTimeStep{
	{"tumbling", counted("tumbling", window.Tumbling(500*milli)), inWindows(500, 500)},
	{"sliding", counted("sliding", window.Sliding(900*milli, 300*milli)), inWindows(900, 300)},
	{"session", counted("session", window.Session(60*milli)), inSessions(60)},
	{"global", counted("global", window.Global()), func(all []mark) (text []string) {
		start := time.Unix(0, -1<<63).UnixMilli()
		for g := range 5 {
			text = append(text, fmt.Sprint(g, " ", start, ": ", len(all)/5))
		}
		return text
	}},
	// Each window has one result, because no record comes after its end.
	{"lateness", counted("lateness", window.Tumbling(500*milli).AllowLateness(time.Hour)),
		inWindows(500, 500)},
	{"join", func(held, direct dataflow.Stream[mark]) dataflow.Stream[string] {
		spec := window.Tumbling(100 * milli)
		left := dataflow.Window(dataflow.KeyBy(held, "join/left", group), spec)
		right := dataflow.Window(dataflow.KeyBy(direct, "join/right", group), spec)
		pairs := dataflow.Join(left, "join", right, func(_ int, l, r mark) string { return fmt.Sprint(l, r) })
		return dataflow.Union(pairs, "join/all", late(left, "join/left"), late(right, "join/right"))
	}, func(all []mark) (text []string) {
		for _, l := range all {
			for _, r := range all {
				if group(l) == group(r) && l.At/100 == r.At/100 {
					text = append(text, fmt.Sprint(l, r))
				}
			}
		}
		return text
	}},
	{"union", func(held, direct dataflow.Stream[mark]) dataflow.Stream[string] {
		return counted("both", window.Tumbling(500*milli))(dataflow.Union(held, "both/union", direct), held)
	}, func(all []mark) []string { return inWindows(500, 500)(append(slices.Clone(all), all...)) }},
	{"timers", func(held, _ dataflow.Stream[mark]) dataflow.Stream[string] {
		return dataflow.Process(dataflow.KeyBy(held, "timers/by-id", id), "timers", func() *echo {
			return &echo{dataflow.NewValue[mark]("last")}
		})
	}, func(all []mark) (text []string) {
		for _, m := range all {
			text = append(text, fmt.Sprint(m, " at ", m.At+1000))
		}
		return text
	}},
}

// TestHeldInFrontOfEventTime runs each step that holds records back in front of
// each step that depends on event time, on the engine, with and without a failure.
// No record may be late or lost.
func TestHeldInFrontOfEventTime(t *testing.T) {
	long.Gate(t)
	all := marks(1500)
	for i, h := range holders {
		for n := range long.Cases(1, 1, 3) {
			parallelism := 1 + (i+n+1)%3
			for _, failAt := range []int{1100, -1}[:long.Cases(1, 1, 2)] {
				t.Run(fmt.Sprintf("%s/%d/fail at %d", h.name, parallelism, failAt), func(t *testing.T) {
					heldOnEngine(t, h.hold, all, parallelism, failAt)
				})
			}
		}
	}
}

// pausingSource is a source whose reader waits for checkpoints and fails once before the
// record with index failAt, if that is not -1.
type pausingSource struct {
	all    []mark
	cut    chan struct{} // receives an element when a checkpoint is complete
	failAt int
}

func (s *pausingSource) Grows() bool      { return false }
func (s *pausingSource) Replayable() bool { return true }

func (s *pausingSource) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: "all"}}, nil
}

func (s *pausingSource) Open(
	_ context.Context, _ operator.Split, offset []byte,
) (dataflow.Reader[mark], error) {
	next, _ := binary.Uvarint(offset)
	return &pausingReader{s, int(next)}, nil
}

type pausingReader struct {
	*pausingSource
	next int
}

func (r *pausingReader) Close() error   { return nil }
func (r *pausingReader) Offset() []byte { return binary.AppendUvarint(nil, uint64(r.next)) }

// Read reads a few records. After every 250 records, it waits for two checkpoints;
// the second one started after these records.
func (r *pausingReader) Read(ctx context.Context, in *operator.Intake[mark]) error {
	for i := 0; i < 2 && r.next%250 == 0; i++ {
		select {
		case <-r.cut:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if r.next == r.failAt {
		r.failAt = -1
		return errors.New("fails here, once")
	}
	for range min(25, len(r.all)-r.next) {
		in.Append(r.all[r.next], operator.MinTimestamp)
		r.next++
	}
	if r.next == len(r.all) {
		return io.EOF
	}
	return nil
}

func heldOnEngine(
	t *testing.T, hold func(dataflow.Stream[mark]) dataflow.Stream[mark],
	all []mark, parallelism, failAt int,
) {
	got := make([]*dataflowtest.Collected[string], len(eventTimeSteps))
	src := &pausingSource{all, make(chan struct{}), failAt}
	restarts := 0
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		in := dataflow.Read(g, "in", src, dataflow.EventTime(mark.time, disorder))
		held := hold(in)
		for i, b := range eventTimeSteps {
			got[i] = dataflowtest.Collect(b.use(held, in), b.name+"/out")
		}
	}, func(c *actors.Config) {
		c.Parallelism, c.CheckpointInterval, c.Linger = parallelism, milli, milli
		c.Events.Checkpoint = func(stats.Checkpoint) {
			select {
			case src.cut <- struct{}{}:
			default:
			}
		}
		c.Events.Restarting = func(int, time.Duration, error) { restarts++ }
	})
	if want := min(failAt+1, 1); restarts != want {
		t.Errorf("%d restarts, want %d", restarts, want)
	}
	for i, b := range eventTimeSteps {
		wantText(t, b.name, got[i].Values(), b.oracle(all))
	}
}

// wantText compares lines in any order and shows some of the differences.
func wantText(t *testing.T, name string, got, want []string) {
	t.Helper()
	n := map[string]int{}
	for _, s := range want {
		n[s]++
	}
	for _, s := range got {
		n[s]--
	}
	shown := 0
	for s, n := range n {
		if n != 0 && shown < 3 {
			t.Errorf("%s: %q comes %d times too seldom", name, s, n)
			shown++
		}
	}
	if len(got) != len(want) {
		t.Errorf("%s: got %d results, want %d", name, len(got), len(want))
	}
}

// TestHeldByScript runs the same combinations on the operator harness, which
// restarts the steps between all calls.
func TestHeldByScript(t *testing.T) {
	long.Gate(t)
	all := marks(40)
	script := dataflowtest.NewScript[mark]()
	latest := int64(0)
	for i, m := range all {
		script.At(m.time().Sub(time.Unix(0, 0)), m)
		latest = max(latest, m.At)
		script.Watermark(time.Duration(latest)*milli - disorder)
		switch i % 10 {
		case 4:
			script.Barrier()
		case 8:
			script.Wait(2 * milli)
		}
	}
	for i, h := range holders {
		for j, b := range eventTimeSteps {
			if (i+j)%long.Cases(4, 4, 1) != 0 {
				continue
			}
			t.Run(h.name+"/"+b.name, func(t *testing.T) {
				long.Sample(t, 3)
				dataflowtest.Operator(t, script, func(s dataflow.Stream[mark]) {
					dataflowtest.Expect(b.use(h.hold(s), s), "out", b.oracle(all)...).InAnyOrder()
				})
			})
		}
	}
}

// TestProcessingTimeInFrontOfEventTime runs processing-time windows in front of
// event-time windows. Event time is either close to processing time or an hour
// ahead of it.
func TestProcessingTimeInFrontOfEventTime(t *testing.T) {
	long.Gate(t)
	for _, ahead := range []time.Duration{0, time.Hour} {
		script := dataflowtest.NewScript[mark]()
		for i := range 20 {
			at := ahead + time.Duration(i)*time.Second
			script.At(at, mark{ID: i}).Watermark(at)
			if i%3 == 2 {
				script.Wait(4 * time.Second)
			}
		}
		for i, spec := range []window.Spec{
			window.Tumbling(5 * time.Second), window.Session(time.Second), window.Sliding(5*time.Second, 5*time.Second),
		} {
			for j, b := range []window.Spec{
				window.Tumbling(7 * time.Second), window.Sliding(7*time.Second, time.Second),
				window.Session(time.Minute), window.Global(),
			} {
				if (i+j)%long.Cases(3, 3, 1) != 0 {
					continue
				}
				t.Run(fmt.Sprint(ahead, spec, b), func(t *testing.T) {
					dataflowtest.Operator(t, script, func(s dataflow.Stream[mark]) { countedTwice(s, spec, b) })
				})
			}
		}
	}
}

// countedTwice counts records in processing-time windows and adds up the counts in
// event-time windows. The total must include all 20 records, as often as a record
// is in windows of b.
func countedTwice(s dataflow.Stream[mark], clock, b window.Spec) {
	type pane = window.Pane[int, int64]
	byClock := dataflow.Window(dataflow.KeyBy(s, "by-group", group), clock.ProcessingTime())
	counts := dataflow.Aggregate(byClock, "count", agg.Count[mark]())
	w := dataflow.Window(dataflow.KeyBy(counts, "by-nothing", func(pane) int { return 0 }), b)
	sums := dataflow.Aggregate(w, "sum", agg.Sum(func(p pane) int64 { return p.Value }))
	late := dataflow.Map(dataflow.Late(w, "late"), "late/text", func(p pane) string { return fmt.Sprint("late: ", p) })
	dataflowtest.Expect(late, "late/out")
	total := dataflow.Rolling(dataflow.KeyBy(sums, "all", func(window.Pane[int, int64]) int { return 0 }),
		"total", agg.Sum(func(p window.Pane[int, int64]) int64 { return p.Value }))
	last := dataflow.Latest(total, "last", func(e dataflow.Entry[int, int64]) int { return e.Key }, dataflow.AtEnd())
	want := int64(20)
	if b.Kind == window.SlidingKind {
		want *= int64(b.Size / b.Slide)
	}
	dataflowtest.Expect(last, "out", dataflow.Entry[int, int64]{Key: 0, Value: want})
}
