//go:build system

package dataflowtest_test

import (
	"cmp"
	"errors"
	"iter"
	"math"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// item is a record that contains a value.
type item[V any] struct {
	N int
	V V
}

func value[V any](x item[V]) V       { return x.V }
func number[V any](x item[V]) int    { return x.N }
func together[V any](item[V]) string { return "" }

// held tests that verbs which keep records emit the values unchanged.
type held[V any] struct{ values []V }

func (h held[V]) items() []item[V] {
	items := make([]item[V], len(h.values))
	for i, v := range h.values {
		items[i] = item[V]{i, v}
	}
	return items
}

func (h held[V]) one(t *testing.T, verb string, stage func(s dataflow.Stream[item[V]]) dataflow.Stream[V]) {
	script := dataflowtest.NewScript[item[V]]().At(0, h.items()...).Watermark(time.Hour).Wait(time.Hour)
	t.Run(verb, func(t *testing.T) {
		dataflowtest.Operator(t, script, func(s dataflow.Stream[item[V]]) {
			dataflowtest.Expect(stage(s), "out", h.values...).InAnyOrder()
		})
	})
}

func (h held[V]) two(t *testing.T, verb string, stage func(l, r dataflow.Keyed[int, item[V]]) dataflow.Stream[V]) {
	script := dataflowtest.NewScript2[item[V], item[V]]().Left(0, h.items()...).Right(0, h.items()...)
	t.Run(verb, func(t *testing.T) {
		dataflowtest.Operator2(t, script.Watermark(time.Hour), func(l, r dataflow.Stream[item[V]]) {
			out := stage(dataflow.KeyBy(l, "l", number[V]), dataflow.KeyBy(r, "r", number[V]))
			dataflowtest.Expect(out, "out", h.values...).InAnyOrder()
		})
	})
}

func each[T, V any](s dataflow.Stream[T], f func(T) []V) dataflow.Stream[V] {
	return dataflow.FlatMap(s, "each", func(x T) iter.Seq[V] { return slices.Values(f(x)) })
}

// windows tests aggregates that keep the values of a window.
func (h held[V]) windows(t *testing.T) {
	for _, spec := range []window.Spec{
		window.Tumbling(time.Minute), window.Sliding(time.Minute, 30*time.Second).WithOffset(30 * time.Second),
		window.Session(time.Minute), window.Global(), window.Tumbling(time.Minute).ProcessingTime(),
	} {
		name := spec.String()
		picks := agg.Tuple(agg.First[item[V]](), agg.Tuple(agg.Last[item[V]](), agg.MinBy(before[V])))
		type picked = dataflow.Pane[int, agg.Pair[item[V], agg.Pair[item[V], item[V]]]]
		h.one(t, name+" one each", func(s dataflow.Stream[item[V]]) dataflow.Stream[V] {
			w := dataflow.Window(dataflow.KeyBy(s, "by", number[V]), spec)
			return each(once(dataflow.Aggregate(w, "agg", picks)), func(p picked) []V {
				if p.Value.First.N != p.Value.Second.First.N || p.Value.First.N != p.Value.Second.Second.N {
					return nil
				}
				return []V{p.Value.Second.Second.V}
			})
		})
		all := agg.Aggregate[item[V], []V, []V]{
			Add: func(a []V, x item[V]) []V { return append(a, x.V) }, Name: "all",
			Merge: func(a, b []V) []V { return append(a, b...) }, Result: slices.Clone[[]V],
		}
		h.one(t, name+" all", func(s dataflow.Stream[item[V]]) dataflow.Stream[V] {
			w := dataflow.Window(dataflow.KeyBy(s, "by", together[V]), spec)
			return each(once(dataflow.Aggregate(w, "agg", all)),
				func(p dataflow.Pane[string, []V]) []V { return p.Value })
		})
		if spec.Processing || spec.Kind == window.SlidingKind { // overlapping windows would join them twice
			continue
		}
		h.two(t, name+" join", func(l, r dataflow.Keyed[int, item[V]]) dataflow.Stream[V] {
			return dataflow.Join(dataflow.Window(l, spec), "join", dataflow.Window(r, spec),
				func(_ int, l, _ item[V]) V { return l.V })
		})
	}
}

// once removes duplicates from the results of overlapping windows: it keeps the
// first result of each instant.
func once[K comparable, R any](s dataflow.Stream[dataflow.Pane[K, R]]) dataflow.Stream[dataflow.Pane[K, R]] {
	return dataflow.Filter(s, "once", func(p dataflow.Pane[K, R]) bool { return p.End.Unix() != 30 })
}

func before[V any](a, b item[V]) int { return cmp.Compare(a.N, b.N) }

// regular tests the verbs without windows.
func (h held[V]) regular(t *testing.T) {
	h.one(t, "latest", func(s dataflow.Stream[item[V]]) dataflow.Stream[V] {
		return dataflow.Map(dataflow.Latest(s, "last", number[V], dataflow.AtEnd()), "value", value[V])
	})
	h.one(t, "handles", func(s dataflow.Stream[item[V]]) dataflow.Stream[V] {
		return dataflow.Process(dataflow.KeyBy(s, "by", together[V]), "keep", newKeeper[V])
	})
	h.two(t, "match", func(l, r dataflow.Keyed[int, item[V]]) dataflow.Stream[V] {
		return dataflow.Match(l, "match", r, func(_ int, l, _ item[V]) V { return l.V })
	})
	h.two(t, "attach", func(l, r dataflow.Keyed[int, item[V]]) dataflow.Stream[V] {
		return dataflow.Attach(l, "attach", r, func(_ int, l, _ item[V]) V { return l.V })
	})
}

// keeper is a processor that stores values in state of each kind. When a timer
// fires, it emits them if all kinds have the same values.
type keeper[V any] struct {
	last dataflow.Value[V]
	list dataflow.List[V]
	by   dataflow.MapState[int, V]
}

func newKeeper[V any]() *keeper[V] {
	return &keeper[V]{dataflow.NewValue[V]("last"), dataflow.NewList[V]("list"), dataflow.NewMapState[int, V]("by")}
}

func (k *keeper[V]) Process(c *dataflow.Context[string, V], x item[V]) error {
	c.SetTimer(time.Unix(60, 0))
	return errors.Join(k.last.Set(c, x.V), k.list.Append(c, x.V), k.by.Put(c, x.N, x.V))
}

func (k *keeper[V]) OnTimer(c *dataflow.Context[string, V], _ time.Time) error {
	last, err := k.last.Get(c)
	n, err2 := k.list.Len(c)
	for i, v := range k.list.All(c) {
		v2, _, err3 := k.by.Get(c, i)
		err = errors.Join(err, err3)
		if i == n-1 {
			c.Emit(last)
		} else if i%2 == 0 {
			c.Emit(v)
		} else {
			c.Emit(v2)
		}
	}
	return errors.Join(err, err2)
}

// awkward has fields of all kinds in one type, because each type makes the compiler
// generate all verbs again.
type awkward struct {
	Bytes  []byte
	Slices []*[]int
	Maps   map[string]*awkward
	NaN    map[float64][]int
	Text   string
	F      float64
	C      complex128
	At     time.Time
	PP     **time.Time
	Addr   netip.Addr
	None   [0]int
	hidden float32
}

func ptr[T any](v T) *T { return &v }

// TestValues tests that all verbs which keep records emit them unchanged, with and
// without a restart.
func TestValues(t *testing.T) {
	nan := math.NaN()
	at := time.Date(2024, 1, 1, 0, 30, 0, 7, time.FixedZone("", 3600))
	h := held[*awkward]{[]*awkward{
		nil,
		{}, {Bytes: []byte{}}, {Bytes: []byte("\xff\x00")},
		{Slices: []*[]int{}}, {Slices: []*[]int{nil}}, {Slices: []*[]int{{}}}, {Slices: []*[]int{{1}}},
		{Maps: map[string]*awkward{}}, {Maps: map[string]*awkward{"\xff": nil, "": {At: at}}},
		{NaN: map[float64][]int{nan: nil}}, {NaN: map[float64][]int{nan: {}, 0: nil}},
		{Text: "\xff"}, {Text: "\xed\xa0\x80"}, {F: nan}, {F: math.Inf(-1)},
		{C: complex(nan, 0)}, {C: complex(0, nan)}, {hidden: float32(nan)},
		{At: at}, {At: at.UTC()}, {At: at.In(time.FixedZone("LMT", 53*60+28))},
		{At: time.Unix(math.MaxInt64, 0).UTC()},
		{At: time.Date(-9999, 1, 1, 0, 0, 0, 0, time.FixedZone("", -3600))},
		{PP: ptr((*time.Time)(nil))}, {PP: ptr(ptr(at))}, {Addr: netip.MustParseAddr("fe80::1%eth0")},
	}}
	h.windows(t)
	h.regular(t)
}
