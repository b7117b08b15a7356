package draw

import (
	"maps"
	"math"
	"slices"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
)

// An aggregate is a function of package agg and a plain loop. Its result is the V of an Event.
type aggregate struct {
	loop                             func([]Event) int64
	merges, subtracts, isCommutative bool

	rolling func(s *site, k keyed) dataflow.Stream[dataflow.Entry[int64, Event]]
	fold    func(s *site, k keyed) table
	over    func(s *site, k keyed, f dataflow.Frame) events
	regroup func(s *site, t table) table
	panes   func(s *site, w windowed) dataflow.Stream[dataflow.Pane[int64, Event]]
	early   func(s *site, w windowed, when dataflow.Release) dataflow.Stream[revision]
}

type (
	windowed = dataflow.Windowed[int64, Event]
	revision = dataflow.Revision[int64, Event]
)

func newAggregate[A any](a agg.Aggregate[Event, A, Event], loop func([]Event) int64) aggregate {
	return aggregate{
		loop: loop, merges: a.Merge != nil, subtracts: a.Subtract != nil, isCommutative: a.Commutative,
		rolling: func(s *site, k keyed) dataflow.Stream[dataflow.Entry[int64, Event]] {
			return dataflow.Rolling(k, s.name(), a, s.opts()...)
		},
		fold: func(s *site, k keyed) table { return dataflow.Fold(k, s.name(), a, s.opts()...) },
		over: func(s *site, k keyed, f dataflow.Frame) events {
			both := func(e, r Event) Event { return result(e.Key, e.V, r.V) }
			return dataflow.Over(k, s.name(), f, a, both, s.opts()...)
		},
		regroup: func(s *site, t table) table {
			return dataflow.Regroup(t, s.name(), versionOf(s.Words).groupOf, a, s.opts()...)
		},
		panes: func(s *site, w windowed) dataflow.Stream[dataflow.Pane[int64, Event]] {
			if s.Has("Combine") {
				parts := dataflow.Combine(w, s.part("combine"), a)
				return dataflow.Aggregate(parts, s.name(), agg.Partial(a), s.opts()...)
			}
			return dataflow.Aggregate(w, s.name(), a, s.opts()...)
		},
		early: func(s *site, w windowed, when dataflow.Release) dataflow.Stream[revision] {
			return dataflow.AggregateEarly(w, s.name(), a, when, s.opts()...)
		},
	}
}

// result returns a record that is made of some values.
func result(key int64, values ...int64) Event { return Event{Key: key, V: mix(values...)} }

type (
	pair2 = agg.Pair[int64, int64]
	pair3 = agg.Pair[int64, pair2]
	pair4 = agg.Pair[int64, pair3]
	pair5 = agg.Pair[int64, pair4]
)

// A box has a field for each type of accumulator, so that the verbs are compiled for one type and not for fifteen.
type box struct {
	Number    agg.Pick[int64]
	Record    agg.Pick[Event]
	List      []Event
	Set       agg.Set[int64]
	Registers agg.Registers
	Average   agg.Average
	Moments   agg.Moments
	Sketch    agg.Sketch
	Latest    agg.Latest[int64, Event]
	Pair2     pair2
	Pair3     pair3
	Pair4     pair4
	Pair5     pair5
	Pair6     agg.Pair[int64, pair5]
}

func fieldOf[A any](b *box) *A {
	for _, field := range [...]any{
		&b.Number, &b.Record, &b.List, &b.Set, &b.Registers, &b.Average, &b.Moments, &b.Sketch, &b.Latest, &b.Pair2,
		&b.Pair3, &b.Pair4, &b.Pair5, &b.Pair6,
	} {
		if p, ok := field.(*A); ok {
			return p
		}
	}
	return nil
}

func boxed[A, R any](a agg.Aggregate[Event, A, R], number func(R) int64, loop func([]Event) int64) aggregate {
	combining := func(f func(a, b A) A) func(a, b box) box {
		if f == nil {
			return nil
		}
		return func(a, b box) box {
			*fieldOf[A](&a) = f(*fieldOf[A](&a), *fieldOf[A](&b))
			return a
		}
	}
	return newAggregate(agg.Aggregate[Event, box, Event]{
		Name: a.Name, Commutative: a.Commutative, Merge: combining(a.Merge), Subtract: combining(a.Subtract),
		New: func() (b box) {
			*fieldOf[A](&b) = a.Zero()
			return b
		},
		Add: func(b box, e Event) box {
			*fieldOf[A](&b) = a.Add(*fieldOf[A](&b), e)
			return b
		},
		Result: func(b box) Event { return Event{V: number(a.Result(*fieldOf[A](&b)))} },
	}, loop)
}

func plain(a agg.Aggregate[Event, int64, int64], loop func([]Event) int64) aggregate {
	return newAggregate(agg.Of1(a, func(n int64) Event { return Event{V: n} }), loop)
}

var aggregates = func() map[string]aggregate {
	n, s, self := agg.Count[Event](), agg.Sum(small), func(n int64) int64 { return n }
	value, nearest := func(e Event) int64 { return e.V }, func(x float64) int64 { return int64(math.Round(x)) }
	mixAll := func(v []int64) int64 { return mix(v...) }
	mixSmalls := func(all []Event) int64 { return mix(smalls(all)...) }
	ofSorted := func(f func([]int64) int64) func([]Event) int64 {
		return func(all []Event) int64 { return f(slices.Sorted(slices.Values(smalls(all)))) }
	}
	least, most := ofSorted(slices.Min), ofSorted(slices.Max)
	distinct := ofSorted(func(v []int64) int64 { return int64(len(slices.Compact(v))) })
	alternate := func(k int) func([]Event) int64 {
		return func(all []Event) int64 { return mix(slices.Repeat([]int64{count(all), sum(all)}, 3)[:k]...) }
	}
	return map[string]aggregate{
		"Count": plain(n, count), "Sum": plain(s, sum), "On": plain(agg.On(small, agg.Sum(self)), sum),
		"Where": plain(agg.Where(isCommon, s), func(all []Event) int64 {
			return sum(slices.DeleteFunc(slices.Clone(all), func(e Event) bool { return !isCommon(e) }))
		}),
		"Min": boxed(agg.Min(small), self, least), "MinBy": boxed(agg.MinBy(compareSmall), small, least),
		"Max": boxed(agg.Max(small), self, most), "MaxBy": boxed(agg.MaxBy(compareSmall), small, most),
		"First": boxed(agg.First[Event](), value, func(all []Event) int64 { return all[0].V }),
		"Last":  boxed(agg.Last[Event](), value, func(all []Event) int64 { return all[len(all)-1].V }),
		"List":  boxed(agg.List[Event](), mixSmalls, mixSmalls),
		"MaxAll": boxed(agg.MaxAll(small), mixSmalls, ofSorted(func(v []int64) int64 {
			return mix(v[slices.Index(v, slices.Max(v)):]...)
		})),
		"TopN": boxed(agg.TopN(2, compareSmall), mixSmalls, ofSorted(func(v []int64) int64 {
			slices.Reverse(v)
			return mix(v[:min(2, len(v))]...)
		})),
		"Distinct":       boxed(agg.Distinct(small), self, distinct),
		"ApproxDistinct": boxed(agg.ApproxDistinct(small), self, distinct),
		"DistinctValues": boxed(agg.DistinctValues(small), mixAll, ofSorted(func(v []int64) int64 {
			return mix(slices.Compact(v)...)
		})),
		"Mean":     boxed(agg.Mean(small), coarse, func(all []Event) int64 { return coarse(mean(all)) }),
		"Variance": boxed(agg.Variance(small), coarse, variance),
		"Quantile": boxed(agg.Quantile(small, 0.5), nearest,
			ofSorted(func(v []int64) int64 { return v[(len(v)-1)/2] })),
		"Quantiles": boxed(agg.Quantiles(small, 0, 1),
			func(q []float64) int64 { return mix(nearest(q[0]), nearest(q[1])) },
			func(all []Event) int64 { return mix(least(all), most(all)) }),
		"OfLatest": boxed(agg.OfLatest(small, n), self, distinct),
		"Tuple":    boxed(agg.Tuple(n, s), func(p pair2) int64 { return mix(p.First, p.Second) }, alternate(2)),
		"Of2":      boxed(agg.Of2(n, s, func(a, b int64) int64 { return mix(a, b) }), self, alternate(2)),
		"Of3":      boxed(agg.Of3(n, s, n, func(a, b, c int64) int64 { return mix(a, b, c) }), self, alternate(3)),
		"Of4": boxed(agg.Of4(n, s, n, s, func(a, b, c, d int64) int64 { return mix(a, b, c, d) }), self,
			alternate(4)),
		"Of5": boxed(agg.Of5(n, s, n, s, n, func(a, b, c, d, e int64) int64 { return mix(a, b, c, d, e) }), self,
			alternate(5)),
		"Of6": boxed(agg.Of6(n, s, n, s, n, s,
			func(a, b, c, d, e, f int64) int64 { return mix(a, b, c, d, e, f) }), self, alternate(6)),
	}
}()

// anyAggregate is the choice of an aggregate. Half of the time it is one of two common ones.
var anyAggregate = append(slices.Sorted(maps.Keys(aggregates)), slices.Repeat([]string{"Count", "Sum"}, 6)...)

func aggregateOf(w Words) aggregate {
	for _, word := range w {
		if a, ok := aggregates[word]; ok {
			return a
		}
	}
	return aggregates["Sum"]
}

func smalls(all []Event) (values []int64) {
	for _, e := range all {
		values = append(values, small(e))
	}
	return values
}

func count(all []Event) int64 { return int64(len(all)) }

func sum(all []Event) (n int64) {
	for _, e := range all {
		n += small(e)
	}
	return n
}

func mean(all []Event) float64 { return float64(sum(all)) / float64(len(all)) }

func variance(all []Event) int64 {
	squares, mean := 0.0, mean(all)
	for _, e := range all {
		squares += math.Pow(float64(small(e))-mean, 2)
	}
	return coarse(squares / float64(max(1, len(all)-1)))
}

// coarse rounds at a point that no fraction of small numbers is near.
func coarse(x float64) int64 { return int64(x*4 + 1/math.Pi) }
