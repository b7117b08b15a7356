//go:build system

package windows

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/long"
)

type (
	event    struct{ Key, At, N int64 } // At is in seconds
	revision = dataflow.Revision[int64, int64]
	span     struct{ key, start, end int64 }
)

const s = time.Second

var sum = agg.Sum(func(e event) int64 { return e.N })

func keyed(in dataflow.Stream[event], spec window.Spec) dataflow.Windowed[int64, event] {
	return dataflow.Window(dataflow.KeyBy(in, "key", func(e event) int64 { return e.Key }), spec)
}

// A model keeps the sum of each window, and lists the revisions that are due.
type model struct {
	spec           window.Spec
	watermark      int64
	sums           map[span]int64
	changed, shown map[span]bool
	want           []revision
}

func (m *model) emit(w span, t window.Timing) {
	if t == window.Withdrawn {
		delete(m.sums, w)
	}
	m.want = append(m.want, revision{
		Key: w.key, Start: time.Unix(w.start, 0).UTC(), End: time.Unix(w.end, 0).UTC(), Value: m.sums[w], Timing: t,
	})
	m.changed[w], m.shown[w] = false, t != window.Withdrawn
}

func (m *model) isOpen(w span) bool { return w.end+int64(m.spec.Lateness/s) > m.watermark }

func (m *model) add(e event) {
	size, slide := int64(m.spec.Size/s), int64(m.spec.Slide/s)
	if m.spec.Kind == window.SessionKind {
		m.addToSession(e)
		return
	}
	for end := e.At/slide*slide + size; end > e.At; end -= slide {
		w := span{e.Key, end - size, end}
		if m.spec.Kind == window.CumulativeKind {
			w.start = (end - 1) / size * size
		}
		if w.start <= e.At && m.isOpen(w) {
			m.sums[w], m.changed[w] = m.sums[w]+e.N, true
		}
	}
}

func (m *model) addToSession(e event) {
	own := span{e.Key, e.At, e.At + int64(m.spec.Gap/s)}
	all, total, parts := own, e.N, []span{}
	for w, n := range m.sums {
		if w.key == e.Key && w.start < own.end && own.start < w.end {
			all.start, all.end, total, parts = min(all.start, w.start), max(all.end, w.end), total+n, append(parts, w)
		}
	}
	for _, w := range parts {
		if w != all && m.shown[w] {
			m.emit(w, window.Withdrawn)
		}
		delete(m.sums, w)
	}
	if m.isOpen(all) {
		m.sums[all], m.changed[all] = total, true
	}
}

func (m *model) advance(to int64) {
	from := m.watermark
	m.watermark = to
	for w := range m.sums {
		if from < w.end && w.end <= to {
			m.emit(w, window.OnTime)
		}
		if !m.isOpen(w) {
			if m.changed[w] {
				m.emit(w, window.Late)
			}
			delete(m.sums, w)
		}
	}
}

func (m *model) release() {
	for w := range m.sums {
		if m.changed[w] && w.end > m.watermark {
			m.emit(w, window.Early)
		} else if m.changed[w] {
			m.emit(w, window.Late)
		}
	}
}

func TestRevisionsAgainstModel(t *testing.T) {
	for i, spec := range []window.Spec{
		window.Tumbling(10 * s), window.Sliding(12*s, 4*s), window.Cumulative(12*s, 4*s), window.Session(4 * s),
		window.Sliding(10*s, 4*s), window.Sliding(7*s, 5*s), window.Sliding(4*s, 6*s),
	} {
		for j, when := range []dataflow.Release{dataflow.AtBarrier(), dataflow.Every(s)} {
			if i%2 != j && !long.All() {
				continue
			}
			spec := spec.AllowLateness(6 * s)
			t.Run(spec.String()+" "+when.String(), func(t *testing.T) {
				m := &model{spec: spec, sums: map[span]int64{}, changed: map[span]bool{}, shown: map[span]bool{}}
				r, script := rand.New(rand.NewPCG(uint64(i), 7)), dataflowtest.NewScript[event]()
				for now := int64(100); now < 170; now++ {
					e := event{r.Int64N(3), now - r.Int64N(18), 1 + r.Int64N(99)}
					script.At(time.Duration(e.At)*s, e)
					m.add(e)
					if r.IntN(3) == 0 {
						script.Watermark(time.Duration(now-4) * s)
						m.advance(now - 4)
					}
					if r.IntN(6) == 0 {
						script.Barrier().Wait(s)
						m.release()
					}
				}
				m.advance(1000)
				dataflowtest.Operator(t, script, func(in dataflow.Stream[event]) {
					revisions := dataflow.AggregateEarly(keyed(in, spec), "sum", sum, when)
					dataflowtest.Expect(revisions, "out", m.want...).InAnyOrder()
				})
			})
		}
	}
}

func TestSecondWindowCountsOnce(t *testing.T) {
	script := dataflowtest.NewScript[event]().At(0, event{1, 0, 5}).At(6*s, event{1, 6, 1}, event{2, 6, 10}).Barrier().
		At(3*s, event{1, 3, 100}).Barrier()
	dataflowtest.Operator(t, script, func(in dataflow.Stream[event]) {
		sessions := dataflow.AggregateEarly(keyed(in, window.Session(4*s)), "sum", sum, dataflow.AtBarrier())
		both := agg.Tuple(agg.Count[revision](), agg.Sum(func(r revision) int64 { return r.Value }))
		all := dataflow.WindowAll(sessions, "all", window.Tumbling(time.Hour))
		totals := dataflow.Aggregate(all, "total", agg.OfLatest(revision.ID, both))
		type pair = agg.Pair[int64, int64]
		values := dataflow.Map(totals, "value", func(p dataflow.Pane[struct{}, pair]) pair { return p.Value })
		dataflowtest.Expect(values, "out", pair{First: 2, Second: 116})
	})
}

func TestWarningAboutRevisions(t *testing.T) {
	f := dataflow.Define("twice", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		in := keyed(dataflowtest.FromSlice(g, "in", []event{}), window.Global())
		all := dataflow.WindowAll(dataflow.AggregateEarly(in, "sum", sum, dataflow.Every(0)), "all", window.Global())
		dataflow.Aggregate(all, "wrong", agg.Count[revision]())
		dataflow.Aggregate(all, "right", agg.OfLatest(revision.ID, agg.Count[revision]()))
	})
	g, err := f.Build(f.Params())
	if err != nil {
		t.Fatal(err)
	}
	var steps []string
	for _, w := range g.Warnings {
		if strings.Contains(w.Text, "OfLatest") {
			steps = append(steps, w.Step)
		}
	}
	if !slices.Equal(steps, []string{"wrong"}) {
		t.Errorf("warnings about %q, want about wrong", steps)
	}
}

// The records at 9 s and 11 s share the windows from 4 s and 8 s; that at 15 s is only in the latter.
func TestJoinWithAnySlide(t *testing.T) {
	script := dataflowtest.NewScript2[event, event]().Left(9*s, event{N: 1}).Right(11*s, event{N: 10}).
		Watermark(12*s).Right(15*s, event{N: 20}).Watermark(15 * s)
	dataflowtest.Operator2(t, script, func(l, r dataflow.Stream[event]) {
		spec := window.Sliding(10*s, 4*s)
		right := dataflow.Window(dataflow.KeyBy(r, "right-key", func(e event) int64 { return e.Key }), spec)
		pairs := dataflow.Join(keyed(l, spec), "join", right, func(_ int64, a, b event) int64 { return a.N + b.N })
		dataflowtest.Expect(pairs, "out", 11, 11, 21).At(14*s-1, 18*s-1, 18*s-1)
	})
}

func TestLatestEvery(t *testing.T) {
	a, b, c := event{1, 0, 1}, event{1, 0, 2}, event{1, 0, 3}
	script := dataflowtest.NewScript[event]().At(0, a).Barrier().At(0, b).Wait(s).At(0, c)
	dataflowtest.Operator(t, script, func(in dataflow.Stream[event]) {
		latest := dataflow.Latest(in, "latest", func(e event) int64 { return e.Key }, dataflow.Every(s))
		dataflowtest.Expect(latest, "out", b, c)
	})
}
