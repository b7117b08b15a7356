package spatial_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/internal/derivetest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/spatial"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/state/statetest"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// A mark is a point, an object, an area or a search.
type mark struct {
	ID    int64
	At    spatial.Point
	Note  string
	Until int64 // minute; 0 for never
}

func (m mark) until() (t time.Time) {
	if m.Until > 0 {
		t = minute(int(m.Until))
	}
	return t
}

func (m mark) point() spatial.Point { return m.At }

func (m mark) object() spatial.Object[int64] {
	return spatial.Object[int64]{ID: m.ID, Point: m.At, Until: m.until()}
}

func (m mark) search() spatial.Search[int64] {
	return spatial.Search[int64]{ID: m.ID, Centre: m.At, Count: 3, Radius: 2, Until: m.until()}
}

// area returns a function that gives each mark a box, or a polygon with some corners.
func area(radius float64, corners int) func(mark) spatial.Area[int64] {
	return func(m mark) spatial.Area[int64] {
		a := spatial.Area[int64]{ID: m.ID, Until: m.until()}
		a.Shape = spatial.Box(m.At.X-radius, m.At.Y-radius, m.At.X+radius, m.At.Y+radius)
		ring := make([]spatial.Point, corners)
		for i := range ring {
			sin, cos := math.Sincos(2 * math.Pi * float64(i) / float64(corners))
			ring[i] = spatial.Point{X: m.At.X + radius*cos, Y: m.At.Y + radius*sin}
		}
		if corners > 0 {
			a.Shape = spatial.Polygon(ring)
		}
		return a
	}
}

type marks = dataflow.Stream[mark]

func within(radius float64, corners int) func(a, b marks) {
	return func(a, b marks) {
		spatial.Within(spatial.Locate(a, "points", town, mark.point), "verb",
			spatial.Cover(b, "areas", town, area(radius, corners)), func(p, _ mark) int64 { return p.ID })
	}
}

func crossings(a, b marks) {
	spatial.Crossings(spatial.Track(a, "objects", town, mark.object), "verb",
		spatial.Cover(b, "areas", town, area(1, 0)))
}

func nearest(a, b marks) {
	spatial.Nearest(spatial.Track(a, "objects", town, mark.object), "verb",
		spatial.Seek(b, "searches", town, mark.search))
}

// A bench runs the steps of a flow with the sources "a" and "b" in one goroutine, so that a test sees their backends.
type bench struct {
	t        *testing.T
	stages   []*stage // each after its inputs
	backends []*state.Backend
	disk     derivetest.Disk
	random   *rand.Rand
	groups   int
	config   func(state.Config) state.Config // gives a backend its disk
	now      operator.Timestamp              // watermark
	results  []string                        // nil unless the test collects them
}

type stage struct {
	*bench
	step  *plan.Step
	op    operator.Operator // nil for a source
	state *state.Backend
}

func newBench(t *testing.T, groups int, build func(a, b marks)) *bench {
	f := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		timed := dataflow.EventTime(func(mark) time.Time { return minute(0) }, 0)
		build(dataflowtest.FromSlice(g, "a", []mark{}, timed), dataflowtest.FromSlice(g, "b", []mark{}, timed))
	}).WithKeyGroups(groups)
	g, err := f.Build(f.Params())
	b := &bench{t: t, random: rand.New(rand.NewPCG(1, 1)), groups: groups, now: operator.MinTimestamp}
	b.config = b.disk.Config
	b.check(err)
	for _, step := range g.Steps {
		b.stages = append(b.stages, &stage{bench: b, step: step})
	}
	b.open(state.AllGroups(groups))
	return b
}

// open gives each step a new operator with some key groups.
func (b *bench) open(owned []int) {
	b.backends = nil
	for _, s := range b.stages {
		if len(s.step.Inputs) == 0 {
			continue
		}
		s.op, s.state = s.step.New(), state.NewBackend(b.config(state.Config{Groups: b.groups, Owned: owned}))
		b.backends = append(b.backends, s.state)
		if o, ok := s.op.(operator.Opener); ok {
			b.check(o.Open(&operator.Runtime{Step: s.step.Name, State: s.state, Watermark: b.now}))
		}
	}
}

// move takes some key groups from each step, and gives them back or, if they are all, to a new operator.
func (b *bench) move(groups []int) {
	from := b.backends
	if len(groups) == b.groups {
		b.open(nil)
	}
	for i, to := range b.backends {
		d, err := from[i].Detach(groups)
		b.check(err)
		b.check(to.Attach(d))
	}
}

func (b *bench) check(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (s *stage) Emit(port int, batch operator.Batch) error {
	defer batch.Release()
	if s.results != nil && (s.step.Name == "verb/results" || s.step.Name == "verb" && len(s.step.Outputs) == 1) {
		for _, v := range reflect.ValueOf(batch).Elem().FieldByName("Values").Seq2() {
			s.results = append(s.results, fmt.Sprint(v))
		}
	}
	for _, to := range s.stages {
		for i, in := range to.step.Inputs {
			if s.stages[in.From] == s && in.Port == port {
				s.check(to.op.Process(i, batch.Clone(), to))
			}
		}
	}
	return nil
}

// feed lets a source emit n marks at random places, with notes of a length.
func (b *bench) feed(source string, n, note, at, until int) {
	for _, s := range b.stages {
		for i := 0; i < n && s.step.Name == source; {
			batch := s.step.Outputs[0].New().(*operator.Records[mark])
			for ; i < n && !batch.Full(); i++ {
				p := spatial.Point{X: 5 + 90*b.random.Float64(), Y: 5 + 90*b.random.Float64()}
				m := mark{int64(i), p, strings.Repeat("x", note), int64(until)}
				batch.Append(m, operator.TimestampOf(minute(at)))
			}
			b.check(s.Emit(0, batch))
		}
	}
}

func (b *bench) watermark(at int) {
	b.now = operator.TimestampOf(minute(at))
	for _, s := range b.stages {
		if w, ok := s.op.(operator.Watermarker); ok {
			b.check(w.Watermark(b.now, s))
		}
	}
}

// derived returns the derived memory of all steps.
func (b *bench) derived() (bytes int64) {
	for _, backend := range b.backends {
		bytes += backend.Derived()
	}
	return bytes
}

// TestAccounts compares the memory that tables and derivations report with the heap. With -v it prints the
// bytes for a key that the manual gives.
func TestAccounts(t *testing.T) {
	long.Gate(t)
	const n = 5000
	// The goroutine of a subtest may outlive t.Run. Its bench must not be freed while the next one is measured.
	var benches []*bench
	defer runtime.KeepAlive(&benches)
	for _, c := range []struct {
		name       string
		build      func(a, b marks)
		a, b, note int
		evicts     bool
	}{
		{name: "areas", build: within(0.001, 0), b: n},
		{name: "waiting points", build: within(1, 0), a: 4 * n},
		{name: "objects", build: crossings, a: n},
		{name: "searches", build: nearest, a: 1000, b: n / 3},
		{"evicted records", crossings, 2000, 0, 1000, true},
		{"evicted candidates", nearest, 1500, 1500, 100, true},
		{"evicted polygons", within(0.01, 40), 0, 2000, 0, true},
		{"evicted outlines", within(20, 2000), 0, 50, 0, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			// Memory of an earlier test may be freed during one reading, so the larger of two counts.
			var grown int64
			for range 2 {
				before := derivetest.Heap()
				b := newBench(t, 16, c.build)
				b.feed("b", c.b, c.note, 0, 0)
				if c.name == "waiting points" {
					b.feed("a", c.a, c.note, 5, 0)
				} else {
					b.feed("a", c.a, c.note, 0, 0)
				}
				b.watermark(1)
				if c.evicts {
					b.disk.EvictAll(t, b.backends...)
				}
				benches = append(benches, b)
				grown = max(grown, derivetest.Heap()-before-b.disk.Stored)
			}
			derivetest.CheckAccounts(t, grown, max(c.a, c.b), benches[len(benches)-1].backends...)
		})
	}
}

// TestVoidEventsAreDropped moves objects that would last for long. Each move leaves an end that will not happen.
func TestVoidEventsAreDropped(t *testing.T) {
	b := newBench(t, 4, crossings)
	b.feed("b", 1, 0, 0, 1e5) // the first event stays valid
	b.feed("a", 201, 0, 0, 1e5)
	var early int64
	for at := 1; at <= 50; at++ {
		b.feed("a", 200, 0, at, 1e6)
		b.watermark(at + 1)
		if at <= 10 {
			early = max(early, b.derived())
		}
	}
	if late := b.derived(); late > early*5/4 {
		t.Errorf("derived memory has grown from %d to %d bytes", early, late)
	}

	b.watermark(2e6)
	for _, s := range b.stages {
		if s.state != nil && s.state.Entries() > 0 {
			t.Errorf("step %s has %d entries after all has ended", s.step.Name, s.state.Entries())
		}
	}
}

// TestFetchAhead evicts all entries before records come and before event time passes.
func TestFetchAhead(t *testing.T) {
	verbs := map[string]func(a, b marks){"within": within(1, 0), "crossings": crossings, "nearest": nearest}
	for name, build := range verbs {
		b := newBench(t, 4, build)
		check := func(when string, f func()) {
			b.disk.EvictAll(t, b.backends...)
			f()
			b.disk.CheckFetched(t, name+", "+when)
		}
		b.feed("a", 2500, 1000, 1, 10) // more than a queue keeps outside of its table
		b.feed("b", 1000, 0, 0, 10)
		b.watermark(1)
		check("changes", func() { b.feed("b", 1000, 0, 2, 10) })
		check("watermark", func() { b.watermark(3) })
		check("end", func() { b.watermark(20) })
	}
}

// TestMovesOfEvictedState compares steps that evict all their state, and whose key groups move, with steps that do
// neither.
func TestMovesOfEvictedState(t *testing.T) {
	for name, c := range map[string]struct {
		build func(a, b marks)
		n     int
	}{
		"within": {within(10, 5), 20}, "within large areas": {within(40, 200), 5},
		"crossings": {crossings, 150}, "nearest": {nearest, 100},
	} {
		plain, moved := newBench(t, 4, c.build), newBench(t, 4, c.build)
		moved.config = new(statetest.Disk).Spilling
		moved.open(state.AllGroups(4))
		for _, b := range []*bench{plain, moved} {
			b.results = []string{}
			for at := range 6 {
				b.feed("a", c.n, 3, at+1, at+4)
				b.feed("b", c.n/(1+at%2), 3, at, at+3)
				if b == moved {
					b.move([][]int{{0, 2}, {0, 1, 2, 3}, {1}}[at%3])
				}
				b.watermark(at)
			}
			b.watermark(100)
			slices.Sort(b.results)
		}
		if len(plain.results) < 10 || !slices.Equal(moved.results, plain.results) {
			t.Errorf("%s: got %q, want %q and at least 10", name, moved.results, plain.results)
		}
	}
}
