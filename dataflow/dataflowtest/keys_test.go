//go:build system

package dataflowtest_test

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"math"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// rec is a record with one of several equal forms of its key.
type rec[K comparable] struct {
	Key   K
	Group int // index of the group of equal keys
	N     int // index of the record within the group
}

func keyOf[K comparable](r rec[K]) K   { return r.Key }
func groupOf[K comparable](rec[K]) int { return 0 }

// rounds is the number of records for each key.
const rounds = 3

// keyed tests verbs with groups of equal keys. The output must have the first key
// of each group.
type keyed[K comparable] struct{ groups [][]K }

func (k keyed[K]) each(f func(rec[K])) {
	for n := range rounds {
		for g, guises := range k.groups {
			f(rec[K]{guises[n%len(guises)], g, n})
		}
	}
}

func (k keyed[K]) one(t *testing.T, verb string, stage func(s dataflow.Stream[rec[K]])) {
	script := dataflowtest.NewScript[rec[K]]()
	k.each(func(r rec[K]) { script.At(0, r) })
	t.Run(verb, func(t *testing.T) { dataflowtest.Operator(t, script.Watermark(time.Hour).Wait(time.Hour), stage) })
}

func (k keyed[K]) two(t *testing.T, verb string, stage func(l, r dataflow.Stream[rec[K]])) {
	script := dataflowtest.NewScript2[rec[K], rec[K]]()
	k.each(func(r rec[K]) {
		if r.N == 0 {
			script.Left(0, r)
		} else {
			script.Right(0, r)
		}
	})
	t.Run(verb, func(t *testing.T) { dataflowtest.Operator2(t, script.Watermark(time.Hour), stage) })
}

// line returns an expected line: a key and a value.
func line[K comparable](key K, n any) string { return fmt.Sprintf("%#v: %v", key, n) }

// lines returns the expected lines if each key has the values n.
func (k keyed[K]) lines(n ...any) (all []string) {
	for _, n := range n {
		for _, guises := range k.groups {
			all = append(all, line(guises[0], n))
		}
	}
	return all
}

func (k keyed[K]) expect(s dataflow.Stream[string], n ...any) {
	dataflowtest.Expect(s, "out", k.lines(n...)...).InAnyOrder()
}

// windows tests all kinds of windows.
func (k keyed[K]) windows(t *testing.T) {
	for _, spec := range []window.Spec{
		window.Tumbling(time.Minute), window.Sliding(2*time.Minute, time.Minute),
		window.Session(time.Minute), window.Global(), window.Tumbling(time.Minute).ProcessingTime(),
	} {
		results := []any{rounds}
		if spec.Kind == window.SlidingKind {
			results = []any{rounds, rounds}
		}
		count := agg.Count[rec[K]]()
		show := func(p dataflow.Pane[K, int64]) string { return line(p.Key, p.Value) }
		k.one(t, spec.String(), func(s dataflow.Stream[rec[K]]) {
			w := dataflow.Window(dataflow.KeyBy(s, "by", keyOf[K]), spec)
			k.expect(dataflow.Map(dataflow.Aggregate(w, "n", count), "show", show), results...)
		})
		if spec.Processing {
			continue
		}
		if spec.Kind != window.SessionKind {
			k.one(t, spec.String()+" combined", func(s dataflow.Stream[rec[K]]) {
				w := dataflow.Window(dataflow.KeyBy(s, "by", keyOf[K]), spec)
				n := dataflow.Aggregate(dataflow.Combine(w, "pre", count), "n", agg.Partial(count))
				k.expect(dataflow.Map(n, "show", show), results...)
			})
		}
		k.two(t, spec.String()+" join", func(l, r dataflow.Stream[rec[K]]) {
			left := dataflow.Window(dataflow.KeyBy(l, "l", keyOf[K]), spec)
			right := dataflow.Window(dataflow.KeyBy(r, "r", keyOf[K]), spec)
			pairs := dataflow.Join(left, "j", right, func(k K, l, r rec[K]) string { return line(k, r.N-l.N) })
			if len(results) == 2 {
				k.expect(pairs, 1, 2, 1, 2)
			} else {
				k.expect(pairs, 1, 2)
			}
		})
		k.two(t, spec.String()+" co-group", func(l, r dataflow.Stream[rec[K]]) {
			left := dataflow.Window(dataflow.KeyBy(l, "l", keyOf[K]), spec)
			right := dataflow.Window(dataflow.KeyBy(r, "r", keyOf[K]), spec)
			k.expect(dataflow.CoGroup(left, "g", right, func(k K, l, r []rec[K]) iter.Seq[string] {
				return func(yield func(string) bool) { yield(line(k, len(l)+len(r))) }
			}), results...)
		})
	}
}

// regular tests the verbs without windows.
func (k keyed[K]) regular(t *testing.T) {
	by := func(s dataflow.Stream[rec[K]]) dataflow.Keyed[K, rec[K]] { return dataflow.KeyBy(s, "by", keyOf[K]) }
	k.one(t, "rolling", func(s dataflow.Stream[rec[K]]) {
		n := dataflow.Rolling(by(s), "n", agg.Count[rec[K]]())
		show := func(e dataflow.Entry[K, int64]) string { return line(e.Key, e.Value) }
		k.expect(dataflow.Map(n, "show", show), 1, 2, 3)
	})
	k.one(t, "latest", func(s dataflow.Stream[rec[K]]) {
		last := dataflow.Latest(s, "last", keyOf[K], dataflow.AtEnd())
		var want []string
		for g := range k.groups {
			want = append(want, fmt.Sprint(g, rounds-1))
		}
		show := func(r rec[K]) string { return fmt.Sprint(r.Group, r.N) }
		dataflowtest.Expect(dataflow.Map(last, "show", show), "out", want...)
	})
	k.one(t, "improving", func(s dataflow.Stream[rec[K]]) {
		first := dataflow.Improving(by(s), "min", func(r rec[K]) int { return r.N },
			func(a, b int) int { return cmp.Compare(b, a) })
		k.expect(dataflow.Map(first, "show", func(r rec[K]) string { return line(r.Key, r.N) }), 0)
	})
	k.two(t, "match", func(l, r dataflow.Stream[rec[K]]) {
		k.expect(dataflow.Match(dataflow.KeyBy(l, "l", keyOf[K]), "m", dataflow.KeyBy(r, "r", keyOf[K]),
			func(k K, l, r rec[K]) string { return line(k, r.N-l.N) }), 1, 2)
	})
	k.two(t, "attach", func(l, r dataflow.Stream[rec[K]]) {
		k.expect(dataflow.Attach(dataflow.KeyBy(l, "l", keyOf[K]), "m", dataflow.KeyBy(r, "r", keyOf[K]),
			func(k K, l, r rec[K]) string { return line(k, r.N-l.N) }, dataflow.TTL(time.Minute)), 1, 2)
	})
	k.one(t, "look-up", func(s dataflow.Stream[rec[K]]) {
		side := dataflow.SideFunc[K, int](func() (map[K]int, error) {
			rows := map[K]int{}
			for g, guises := range k.groups {
				rows[guises[len(guises)-1]] = g
			}
			return rows, nil
		})
		found := dataflow.Lookup(s, "find", side, keyOf[K], func(r rec[K], g int, ok bool) (string, bool) {
			return fmt.Sprintf("%v/%v", ok, g == r.Group), true
		})
		dataflowtest.Expect(found, "out", strings.Fields(strings.Repeat("true/true ", rounds*len(k.groups)))...)
	})
}

// tables tests the verbs that make tables.
func (k keyed[K]) tables(t *testing.T) {
	show := func(u dataflow.Update[K, int64]) string { return line(u.Key, fmt.Sprint(u.Kind, u.After)) }
	fold := func(s dataflow.Stream[rec[K]], name string) dataflow.Table[K, int64] {
		return dataflow.Fold(dataflow.KeyBy(s, name+"/by", keyOf[K]), name, agg.Count[rec[K]]())
	}
	k.one(t, "fold", func(s dataflow.Stream[rec[K]]) {
		k.expect(dataflow.Map(fold(s, "rows").Updates(), "show", show), "insert 1", "change 2", "change 3")
	})
	k.one(t, "regroup", func(s dataflow.Stream[rec[K]]) {
		groups := dataflow.Regroup(fold(s, "rows"), "groups", func(k K, _ int64) K { return k },
			agg.Sum(func(n int64) int64 { return n }))
		k.expect(dataflow.Map(groups.Updates(), "show", show), "insert 1", "change 2", "change 3")
	})
	k.two(t, "join tables", func(l, r dataflow.Stream[rec[K]]) {
		both := dataflow.JoinTables(fold(l, "these"), "both", fold(r, "those"),
			func(_ K, a, b *int64) (int64, bool) { return *a * 10, b != nil && *b == 2 })
		k.expect(dataflow.Map(both.Updates(), "show", show), "insert 10")
	})
}

// states tests the state of processors, with the keys as record keys and as keys of
// a map.
func (k keyed[K]) states(t *testing.T) {
	k.one(t, "handles by key", func(s dataflow.Stream[rec[K]]) {
		u := dataflow.Process(dataflow.KeyBy(s, "by", keyOf[K]), "process", newStateByKey[K])
		k.expect(u, "1 1", "2 2", "3 3", "timer 3")
	})
	k.one(t, "maps of keys", func(s dataflow.Stream[rec[K]]) {
		u := dataflow.Process(dataflow.KeyBy(s, "by", groupOf[K]), "process", newStateByMapKey[K])
		n := len(k.groups)
		var want []string
		k.each(func(r rec[K]) { want = append(want, fmt.Sprint(min(n, r.Group+1+r.N*n), r.N == 0)) })
		dataflowtest.Expect(u, "out", append(want, fmt.Sprint("all ", n), "left 0")...)
	})
	k.one(t, "distinct values", func(s dataflow.Stream[rec[K]]) {
		w := dataflow.Window(dataflow.KeyBy(s, "by", groupOf[K]), window.Session(time.Minute))
		n := dataflow.Aggregate(w, "n", agg.Tuple(agg.Distinct(keyOf[K]), agg.Count[rec[K]]()))
		dataflowtest.Expect(dataflow.Map(n, "show", func(p dataflow.Pane[int, agg.Pair[int64, int64]]) int64 {
			return p.Value.First
		}), "out", int64(len(k.groups)))
	})
}

// stateByKey is a processor with state of each kind for each key.
type stateByKey[K comparable] struct {
	n    dataflow.Value[int]
	list dataflow.List[K]
}

func newStateByKey[K comparable]() *stateByKey[K] {
	return &stateByKey[K]{dataflow.NewValue[int]("n", dataflow.TTL(2*time.Hour)), dataflow.NewList[K]("list")}
}

func (p *stateByKey[K]) Process(c *dataflow.Context[K, string], r rec[K]) error {
	n, err := p.n.Get(c)
	if err != nil {
		return err
	}
	if err := p.list.Append(c, r.Key); err != nil {
		return err
	}
	length, err := p.list.Len(c)
	c.Emit(line(c.Key(), fmt.Sprint(n+1, length)))
	c.SetTimer(time.Unix(60, 0))
	return errors.Join(err, p.n.Set(c, n+1))
}

func (p *stateByKey[K]) OnTimer(c *dataflow.Context[K, string], _ time.Time) error {
	n, err := p.n.Get(c)
	c.Emit(line(c.Key(), fmt.Sprint("timer ", n)))
	return err
}

// stateByMapKey is a processor that stores all keys as keys of a map.
type stateByMapKey[K comparable] struct {
	m    dataflow.MapState[K, int]
	seen dataflow.Distinct[K]
}

func newStateByMapKey[K comparable]() *stateByMapKey[K] {
	return &stateByMapKey[K]{
		dataflow.NewMapState[K, int]("m", dataflow.TTL(2*time.Hour)), dataflow.NewDistinct[K]("seen"),
	}
}

func (p *stateByMapKey[K]) Process(c *dataflow.Context[int, string], r rec[K]) error {
	if err := p.m.Put(c, r.Key, r.N); err != nil {
		return err
	}
	fresh, err := p.seen.Add(c, r.Key, 1)
	if err != nil {
		return err
	}
	n, err := p.m.Len(c)
	c.Emit(fmt.Sprint(n, fresh == 1))
	c.SetTimer(time.Unix(60, 0))
	return err
}

func (p *stateByMapKey[K]) OnTimer(c *dataflow.Context[int, string], _ time.Time) error {
	n := 0
	var keys []K
	for k := range p.m.All(c) {
		keys = append(keys, k)
		n++
	}
	c.Emit(fmt.Sprint("all ", n))
	for _, k := range keys {
		if err := p.m.Delete(c, k); err != nil {
			return err
		}
	}
	n, err := p.m.Len(c)
	c.Emit(fmt.Sprint("left ", n))
	return errors.Join(err, p.seen.Clear(c))
}

func keysOf[K comparable](name string, groups ...[]K) func(*testing.T) {
	return func(t *testing.T) {
		t.Run(name, func(t *testing.T) {
			k := keyed[K]{groups}
			k.windows(t)
			k.regular(t)
			k.tables(t)
			k.states(t)
		})
	}
}

type reading struct {
	Sensor string
	At     [2]float32
	Level  level
	Addr   netip.Addr
}

type level float64

func (l level) MarshalBinary() ([]byte, error) { return fmt.Append(nil, float64(l)), nil }
func (l *level) UnmarshalBinary(data []byte) error {
	_, err := fmt.Sscan(string(data), (*float64)(l))
	return err
}

// TestKeys tests how all verbs compare keys. It uses few types of keys, because
// each one makes the compiler generate all verbs again.
func TestKeys(t *testing.T) {
	nan, other, minus := math.NaN(), math.Float64frombits(0xfff8_0000_0000_0abc), math.Copysign(0, -1)
	nan32, minus32 := float32(nan), float32(minus)
	read := func(sensor string, x, y float32, z float64) reading {
		return reading{sensor, [2]float32{x, y}, level(z), netip.MustParseAddr("fe80::1%eth0")}
	}
	for _, check := range []func(*testing.T){
		keysOf("floats", []float64{nan, other}, []float64{0, minus}, []float64{1}, []float64{math.Inf(-1)}),
		keysOf("structs", []reading{read("a", nan32, 0, 0), read("a", nan32, minus32, minus)},
			[]reading{read("b", nan32, 0, 0)}, []reading{read("a", 0, nan32, nan), read("a", minus32, nan32, other)}),
	} {
		check(t)
	}
}
