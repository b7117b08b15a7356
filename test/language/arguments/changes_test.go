//go:build system

package arguments

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/pattern"
	"github.com/flyball-stream/flyball/dataflow/spatial"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// A change has the effect of other arguments, and their effect together with a new version, or "" to leave that out.
type change struct {
	name             string
	plain, versioned effect
	build            func(*flow) lines
}

var changes = slices.Concat(ofRecords, ofKeys, ofWindows, ofJoins, ofTables, ofPlaces)

const s = time.Second

type (
	keyed   = dataflow.Keyed[int64, rec]
	table   = dataflow.Table[int64, rec]
	options = []dataflow.Option
	total   = agg.Aggregate[rec, int64, int64]
)

func key(e rec) int64      { return e.Key }
func value(e rec) int64    { return e.V }
func digit(e rec) int64    { return e.V % 10 }
func isOdd(e rec) bool     { return e.V%2 == 1 }
func isEven(e rec) bool    { return e.V%2 == 0 }
func rising(a, b rec) int  { return cmp.Compare(a.V, b.V) }
func falling(a, b rec) int { return cmp.Compare(b.V, a.V) }

var sum = agg.Sum(value)

// number is the function that changes in most flows.
func (f *flow) number(e rec) int64 { return arg(f, value, digit)(e) }

// and returns the options of the step with more of them.
func (f *flow) and(opts ...dataflow.Option) options { return append(opts, f.opts...) }

func (f *flow) joinOptions(opts ...dataflow.JoinOption) []dataflow.JoinOption {
	for _, o := range f.opts {
		opts = append(opts, o)
	}
	return opts
}

func (f *flow) side(name string, keep func(rec) bool) keyed {
	return dataflow.KeyBy(dataflow.Filter(f.all, name, keep), name+"-by-key", key)
}

func (f *flow) sides() (odd, even keyed) { return f.side("odd", isOdd), f.side("even", isEven) }

func (f *flow) table() table {
	return dataflow.Upsert(f.keyed, "table", func(e rec) (rec, bool) { return e, true }, dataflow.InOrder())
}

var ofRecords = []change{
	{"Map function", applied, applied, func(f *flow) lines {
		return text(dataflow.Map(f.all, "x", f.number, f.opts...))
	}},
	{"Filter function", applied, "", func(f *flow) lines {
		return text(dataflow.Filter(f.all, "x", arg(f, isOdd, isEven)))
	}},
	{"Branch conditions", applied, "", func(f *flow) lines {
		return text(dataflow.Branch(f.all, "x", arg(f, isOdd, isEven))[0])
	}},
	{"Lookup table", applied, "", func(f *flow) lines {
		all := map[int64]int{1: arg(f, 1, 2)}
		side := dataflow.SideFunc[int64, int](func() (map[int64]int, error) { return all, nil })
		return text(dataflow.Lookup(f.all, "x", side, key, func(_ rec, n int, ok bool) (int, bool) { return n, ok }))
	}},
	{"Call options", none, "", func(f *flow) lines {
		n := arg(f, 1, 2)
		results, _ := dataflow.Call(f.all, "x", func(_ context.Context, e rec) (rec, error) { return e, nil },
			dataflow.Concurrency(n), dataflow.Attempts(n), dataflow.Timeout(time.Duration(n)*s))
		return text(results)
	}},
	{"Retime disorder", gradual, "", func(f *flow) lines {
		timed := dataflow.Retime(f.all, "x", timeOf, arg(f, 0, 9*s))
		return text(dataflow.Sort(dataflow.KeyBy(timed, "again", key), "sorted"))
	}},
	{"KeyBy function", mixed, "", func(f *flow) lines {
		by := arg(f, key, func(e rec) int64 { return e.Key % 2 })
		return text(dataflow.Rolling(dataflow.KeyBy(f.all, "x", by, f.opts...), "sums", sum))
	}},
	{"KeyBy type", refused, "", func(f *flow) lines {
		if f.isNew {
			return text(dataflow.Rolling(dataflow.KeyBy(f.all, "x", isOdd), "sums", sum))
		}
		return text(dataflow.Rolling(dataflow.KeyBy(f.all, "x", key), "sums", sum))
	}},
}

func rolling(f *flow, a total, opts ...dataflow.Option) lines {
	return text(dataflow.Rolling(f.keyed, "x", a, f.and(opts...)...))
}

func over(f *flow, frame dataflow.Frame, a total, opts ...dataflow.Option) lines {
	both := func(e rec, n int64) string { return fmt.Sprint(e, n) }
	return dataflow.Over(f.keyed, "x", frame, a, both, f.and(opts...)...)
}

// A counter numbers the records of a key.
type counter struct{ n dataflow.Value[int] }

func (p counter) Process(c *dataflow.Context[int64, string], e rec) error {
	n, _ := p.n.Get(c)
	c.Emit(fmt.Sprint(e, n))
	return p.n.Set(c, n+1)
}

func count(f *flow, name string, opts ...dataflow.StateOption) lines {
	new := func() counter { return counter{dataflow.NewValue[int](name, opts...)} }
	return dataflow.Process(f.keyed, "x", new, f.opts...)
}

func find(f *flow, p pattern.Pattern[rec], within time.Duration) lines {
	found, _ := pattern.Find(f.keyed, "x", p, within, f.opts...)
	return text(dataflow.Map(found, "steps", func(m pattern.Match[int64, rec]) pattern.Steps[rec] { return m.Steps }))
}

var (
	last3 = dataflow.LastRows(3)
	begin = pattern.Begin("a", isOdd)
	// unanswered is open at the change, for keys that have no later record.
	unanswered = pattern.Begin("a", func(e rec) bool { return e.Key > 3 && e.At > 30 }).
			Without("b", func(rec) bool { return false })
)

var ofKeys = []change{
	{"Rolling aggregate", refused, "", func(f *flow) lines { return rolling(f, arg(f, sum, agg.Count[rec]())) }},
	{"Rolling Where", refused, "", func(f *flow) lines { return rolling(f, arg(f, sum, agg.Where(isOdd, sum))) }},
	{"Rolling function", mixed, refused, func(f *flow) lines { return rolling(f, agg.Sum(f.number)) }},
	{"Rolling result", applied, "", func(f *flow) lines {
		return rolling(f, agg.Of1(sum, func(n int64) int64 { return n * arg[int64](f, 1, 2) }))
	}},
	{"Rolling quantile", applied, "", func(f *flow) lines {
		return text(dataflow.Rolling(f.keyed, "x", agg.Quantile(value, arg(f, 0.5, 0.9))))
	}},
	{"Rolling TopN", refused, "", func(f *flow) lines {
		return text(dataflow.Rolling(f.keyed, "x", agg.TopN(arg(f, 2, 3), rising)))
	}},
	{"InOrder added", none, "", func(f *flow) lines {
		return rolling(f, sum, arg(f, nil, options{dataflow.InOrder()})...)
	}},
	{"InOrder removed", refused, "", func(f *flow) lines {
		return rolling(f, sum, arg(f, options{dataflow.InOrder()}, nil)...)
	}},
	{"Expire added", gradual, "", func(f *flow) lines {
		return rolling(f, sum, arg(f, dataflow.InOrder(), dataflow.Expire(4*s)))
	}},
	{"Expire shorter", gradual, "", func(f *flow) lines {
		return rolling(f, sum, dataflow.Expire(arg(f, 900*s, 4*s)))
	}},
	{"Expire removed", refused, "", func(f *flow) lines {
		return rolling(f, sum, arg(f, dataflow.Expire(9*s), dataflow.InOrder()))
	}},
	{"Parallelism and AnyOrder", none, "", func(f *flow) lines {
		return rolling(f, sum, arg(f, nil, options{dataflow.Parallelism(2), dataflow.AnyOrder()})...)
	}},
	{"Alias", none, "", func(f *flow) lines {
		return text(dataflow.Rolling(f.keyed, arg(f, "x", "y"), sum, arg(f, nil, options{dataflow.Alias("x")})...))
	}},

	{"Top n", refused, "", func(f *flow) lines { return text(dataflow.Top(f.keyed, "x", arg(f, 2, 3), rising)) }},
	{"Top comparison", mixed, refused, func(f *flow) lines {
		return text(dataflow.Top(f.keyed, "x", 2, arg(f, rising, falling), f.opts...))
	}},
	{"Improving score", mixed, refused, func(f *flow) lines {
		score := arg(f, func(e rec) int64 { return e.At + 900 }, func(e rec) int64 { return e.At })
		return text(dataflow.Improving(f.keyed, "x", score, cmp.Compare, f.joinOptions()...))
	}},
	{"Dedupe duration", gradual, "", func(f *flow) lines {
		return text(dataflow.Dedupe(f.keyed, "x", arg(f, 20*s, 3*s)))
	}},
	{"Latest release", open, "", func(f *flow) lines {
		rare := dataflow.Filter(f.all, "rare", func(e rec) bool { return e.Key > 3 })
		return text(dataflow.Latest(rare, "x", key, arg(f, dataflow.AtEnd(), dataflow.AtBarrier())))
	}},

	{"Process state name", refused, "", func(f *flow) lines { return count(f, arg(f, "n", "m")) }},
	{"Process version", none, refused, func(f *flow) lines { return count(f, "n") }},
	{"TTL added", gradual, "", func(f *flow) lines {
		return count(f, "n", arg(f, nil, []dataflow.StateOption{dataflow.TTL(4 * s)})...)
	}},
	{"TTL shorter", gradual, "", func(f *flow) lines { return count(f, "n", dataflow.TTL(arg(f, 15*s, 4*s))) }},
	{"TTL removed", refused, "", func(f *flow) lines {
		return count(f, "n", arg(f, []dataflow.StateOption{dataflow.TTL(9 * s)}, nil)...)
	}},
	{"TTL clock", refused, "", func(f *flow) lines {
		return count(f, "n", arg(f, dataflow.TTL, dataflow.ProcessingTTL)(9*s))
	}},

	{"Over frame", refused, "", func(f *flow) lines { return over(f, arg(f, last3, dataflow.LastRows(4)), sum) }},
	{"Over span", refused, "", func(f *flow) lines { return over(f, dataflow.LastTime(arg(f, 9*s, 5*s)), sum) }},
	{"Over aggregate", refused, "", func(f *flow) lines { return over(f, last3, arg(f, sum, agg.Count[rec]())) }},
	{"Over function", gradual, refused, func(f *flow) lines { return over(f, last3, agg.Sum(f.number)) }},
	{"Over Expire shorter", gradual, "", func(f *flow) lines {
		return over(f, last3, sum, dataflow.Expire(arg(f, 900*s, 4*s)))
	}},
	{"Over Expire shorter for stored frames", applied, "", func(f *flow) lines { // they are back after 50 s
		pausing := f.side("pausing", func(e rec) bool { return e.At < phaseLen || e.At >= phaseLen+50 })
		return over(&flow{keyed: pausing}, last3, sum, dataflow.Expire(arg(f, 900*s, 45*s)))
	}},
	{"Over Expire removed", gradual, "", func(f *flow) lines {
		return over(f, last3, sum, arg(f, options{dataflow.Expire(4 * s)}, nil)...)
	}},

	{"Find shorter limit", open, "", func(f *flow) lines { return find(f, unanswered, arg(f, 900*s, 20*s)) }},
	{"Find longer limit", open, "", func(f *flow) lines { return find(f, unanswered, arg(f, 20*s, 900*s)) }},
	{"Find steps", refused, "", func(f *flow) lines {
		return find(f, arg(f, begin.Then("b", isEven), begin.Next("b", isEven)), 30*s)
	}},
	{"Find Times", refused, "", func(f *flow) lines {
		return find(f, begin.Times(arg(f, 3, 4), 9).Then("b", isEven), 30*s)
	}},
	{"Find function", gradual, refused, func(f *flow) lines {
		return find(f, begin.Then("b", arg(f, isEven, isOdd)).Overlapping(), 30*s)
	}},
	{"Find Consecutive, If and Overlapping", gradual, "", func(f *flow) lines {
		p := begin.Times(2, 2)
		other := p.Consecutive().If(func(_ pattern.Steps[rec], e rec) bool { return e.V > 9 }).Overlapping()
		return find(f, arg(f, p, other), 30*s)
	}},
}

func panes(f *flow, spec window.Spec, a total, opts ...dataflow.Option) lines {
	return text(dataflow.Aggregate(dataflow.Window(f.keyed, spec), "x", a, f.and(opts...)...))
}

func windows(name string, e effect, old, new window.Spec) change {
	return change{"Window " + name, e, "", func(f *flow) lines { return panes(f, arg(f, old, new), sum) }}
}

func early(f *flow, spec window.Spec, when dataflow.Release) dataflow.Stream[dataflow.Revision[int64, int64]] {
	return dataflow.AggregateEarly(dataflow.Window(f.keyed, spec), "x", sum, when)
}

var tumbling = window.Tumbling(25 * s)

var ofWindows = []change{
	windows("size", refused, tumbling, window.Tumbling(50*s)),
	windows("kind", refused, tumbling, window.Cumulative(25*s, 5*s)),
	windows("slide", refused, window.Sliding(30*s, 10*s), window.Sliding(30*s, 5*s)),
	windows("offset", refused, tumbling, tumbling.WithOffset(s)),
	windows("gap", refused, window.Session(9*s), window.Session(5*s)),
	windows("clock", refused, tumbling, tumbling.ProcessingTime()),
	windows("unit", refused, window.Calendar(window.Day, "UTC"), window.Calendar(window.Week, "UTC")),
	windows("zone", refused, window.Calendar(window.Day, "UTC"), window.Calendar(window.Day, "Asia/Tokyo")),
	windows("more lateness", refused, tumbling, tumbling.AllowLateness(s)),
	windows("less lateness", none, tumbling.AllowLateness(30*s), tumbling),
	{"Aggregate aggregate", refused, "", func(f *flow) lines {
		return panes(f, tumbling, arg(f, sum, agg.Count[rec]()))
	}},
	{"Aggregate function", gradual, refused, func(f *flow) lines { return panes(f, tumbling, agg.Sum(f.number)) }},
	{"SplitHotKeys", none, "", func(f *flow) lines {
		return panes(f, tumbling, sum, arg(f, nil, options{dataflow.SplitHotKeys()})...)
	}},
	{"Combine", none, "", func(f *flow) lines {
		if !f.isNew {
			return panes(f, tumbling, sum)
		}
		parts := dataflow.Combine(dataflow.Window(f.keyed, tumbling), "parts", sum)
		return text(dataflow.Aggregate(parts, "x", agg.Partial(sum)))
	}},
	{"AggregateEarly release", gradual, "", func(f *flow) lines {
		revisions := early(f, tumbling, arg(f, dataflow.Every(time.Hour), dataflow.AtBarrier()))
		return text(dataflow.Map(revisions, "values", func(r dataflow.Revision[int64, int64]) int64 { return r.Value }))
	}},
	{"WindowTable shorter keep", open, "", func(f *flow) lines {
		return rows(dataflow.WindowTable(early(f, tumbling, dataflow.Every(time.Hour)), "rows", arg(f, 900*s, 20*s)))
	}},
	{"WindowTable longer keep", open, "", func(f *flow) lines {
		return rows(dataflow.WindowTable(early(f, tumbling, dataflow.Every(time.Hour)), "rows", arg(f, 20*s, 900*s)))
	}},
}

func pair(_ int64, l, r rec) string { return fmt.Sprint(l, r) }

func within(f *flow, to time.Duration) lines {
	l, r := f.sides()
	return dataflow.Within(l, "x", r, 0, to, func(_ int64, l, r *rec) (string, bool) {
		return fmt.Sprint(l, r), l != nil && r != nil
	})
}

var ofJoins = []change{
	{"Join window", refused, "", func(f *flow) lines {
		l, r := f.sides()
		spec := arg(f, tumbling, window.Tumbling(50*s))
		return dataflow.Join(dataflow.Window(l, spec), "x", dataflow.Window(r, spec), pair)
	}},
	{"Join function", applied, refused, func(f *flow) lines {
		l, r := f.sides()
		return dataflow.Join(dataflow.Window(l, tumbling), "x", dataflow.Window(r, tumbling),
			func(_ int64, l, r rec) string { return fmt.Sprint(f.number(l), r) }, f.opts...)
	}},
	{"Within narrower", applied, "", func(f *flow) lines { return within(f, arg(f, 20*s, 5*s)) }},
	{"Within wider", gradual, "", func(f *flow) lines { return within(f, arg(f, 5*s, 20*s)) }},
	{"Match TTL", gradual, "", func(f *flow) lines {
		l, r := f.sides()
		return dataflow.Match(l, "x", r, pair, dataflow.TTL(arg(f, 9*s, 4*s)))
	}},
	{"Attach function", applied, refused, func(f *flow) lines {
		l, r := f.sides()
		return dataflow.Attach(l, "x", r, func(_ int64, l, r rec) string { return fmt.Sprint(f.number(l), r) },
			f.joinOptions(dataflow.InOrder())...)
	}},
	{"AsOf function", applied, refused, func(f *flow) lines {
		return text(dataflow.AsOf(f.keyed, "x", f.table(), func(_, row rec, ok bool) (int64, bool) {
			return f.number(row), ok
		}, f.opts...))
	}},
}

func parity(_ int64, e rec) int64 { return e.Key % 2 }
func third(_ int64, e rec) int64  { return e.Key % 3 }

func rank(f *flow, by func(int64, rec) int64, n int, compare func(a, b rec) int) lines {
	return rows(dataflow.Rank(f.table(), "x", by, n, compare, f.opts...))
}

func joinBy(f *flow, foreign func(rec) int64, number func(rec) int64) lines {
	t := f.table()
	return rows(dataflow.JoinBy(t, "x", t, foreign, func(_ int64, l rec, r *rec) (string, bool) {
		return fmt.Sprint(number(l), r), true
	}, f.opts...))
}

// In these flows the table is the oracle's only if it is rebuilt, because some rows never change again.
var ofTables = []change{
	{"Upsert function", kept, refused, func(f *flow) lines {
		return rows(dataflow.Upsert(f.keyed, "x", func(e rec) (int64, bool) { return f.number(e), true }, f.opts...))
	}},
	{"Fold aggregate", refused, "", func(f *flow) lines {
		return rows(dataflow.Fold(f.keyed, "x", arg(f, sum, agg.Count[rec]())))
	}},
	{"Fold function", kept, refused, func(f *flow) lines {
		return rows(dataflow.Fold(f.keyed, "x", agg.Sum(f.number), f.opts...))
	}},
	{"Fold quantile", kept, rebuilt, func(f *flow) lines {
		t := dataflow.Fold(f.keyed, "x", agg.Quantile(value, arg(f, 0.0, 1)))
		whole := func(_ int64, q float64) (int, bool) { return int(q), true }
		return rows(dataflow.MapRows(t, "behind", whole, f.opts...))
	}},
	{"MapRows function", kept, rebuilt, func(f *flow) lines {
		number := func(_ int64, e rec) (int64, bool) { return f.number(e), true }
		return rows(dataflow.MapRows(f.table(), "x", number, f.opts...))
	}},
	{"Regroup aggregate", rebuilt, "", func(f *flow) lines {
		return rows(dataflow.Regroup(f.table(), "x", parity, arg(f, sum, agg.Count[rec]())))
	}},
	{"Regroup function", kept, rebuilt, func(f *flow) lines {
		return rows(dataflow.Regroup(f.table(), "x", parity, agg.Sum(f.number), f.opts...))
	}},
	{"Regroup groups", kept, rebuilt, func(f *flow) lines {
		return rows(dataflow.Regroup(f.table(), "x", arg(f, parity, third), agg.List[rec](), f.opts...))
	}},
	{"JoinTables function", kept, rebuilt, func(f *flow) lines {
		t := f.table()
		return rows(dataflow.JoinTables(t, "x", t, func(_ int64, l, _ *rec) (int64, bool) {
			return f.number(*cmp.Or(l, &rec{})), true
		}, f.opts...))
	}},
	{"JoinBy function", kept, rebuilt, func(f *flow) lines { return joinBy(f, key, f.number) }},
	{"JoinBy foreign key", kept, rebuilt, func(f *flow) lines { return joinBy(f, arg(f, key, digit), value) }},
	{"Rank n", rebuilt, "", func(f *flow) lines { return rank(f, parity, arg(f, 1, 2), rising) }},
	{"Rank groups", kept, rebuilt, func(f *flow) lines { return rank(f, arg(f, parity, third), 2, rising) }},
	{"Rank comparison", fails, rebuilt, func(f *flow) lines { // only new rows come
		all := dataflow.KeyBy(f.all, "by-time", func(e rec) int64 { return e.At })
		t := dataflow.Upsert(all, "table", func(e rec) (rec, bool) { return e, true })
		return rows(dataflow.Rank(t, "x", parity, 2, arg(f, rising, falling), f.opts...))
	}},
}

func point(e rec) spatial.Point { return spatial.Point{X: float64(e.V), Y: 1} }

func crossings(f *flow, width, radius float64) lines {
	space := spatial.Plane(0, 0, width, 9)
	objects := spatial.Track(f.all, "objects", space, func(e rec) spatial.Object[int64] {
		return spatial.Object[int64]{ID: e.Key, Point: point(e)}
	})
	areas := spatial.Cover(f.all, "x", space, func(e rec) spatial.Area[int64] {
		return spatial.Area[int64]{ID: e.Key, Shape: spatial.Circle(point(e), radius)}
	}, f.opts...)
	return text(spatial.Crossings(objects, "crossings", areas))
}

func tiles(f *flow, width float64, spec window.Spec) lines {
	points := spatial.Locate(f.all, "points", spatial.Plane(0, 0, width, 9), point)
	return text(spatial.Aggregate(points, "x", spec, sum))
}

var ofPlaces = []change{
	{"Crossings space", refused, "", func(f *flow) lines { return crossings(f, arg(f, 100.0, 200), 5) }},
	{"Cover function", mixed, refused, func(f *flow) lines { return crossings(f, 100, arg(f, 5.0, 30)) }},
	{"spatial.Aggregate space", refused, "", func(f *flow) lines { return tiles(f, arg(f, 100.0, 200), tumbling) }},
	{"spatial.Aggregate window", refused, "", func(f *flow) lines {
		return tiles(f, 100, arg(f, tumbling, window.Tumbling(50*s)))
	}},
}
