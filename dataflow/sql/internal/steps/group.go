package steps

import (
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/aggregate"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Group describes the step that aggregates. Its rows have the key, the results, and a [Problem].
type Group struct {
	Query      string
	Aggregates *Aggregates
	IsGlobal   bool    // it has no keys, and so one row even without input
	Defers     bool    // it has a [backlog]
	Closing    Closing // may be nil
}

// Add adds the step.
func (d *Group) Add(in Keyed, name string, opts ...dataflow.Option) Stream {
	return dataflow.Process(in, name, func() *group {
		g := &group{
			Group: d, visitor: visitor{hasRoot: d.IsGlobal}, accumulator: d.Aggregates.newAccumulator(),
			groups: dataflow.NewValue[*totals]("groups", query(d.Query)),
		}
		if d.Aggregates.retracts {
			g.flaws = newTree(flawsState)
		}
		return g
	}, deferredIf(d.Defers, opts)...)
}

type group struct {
	*Group
	visitor
	accumulator
	groups dataflow.Value[*totals]
	// flaws has the failed inputs behind the prefixes of their calls, and the doubts behind doubtPrefix. It is nil if
	// rows only append.
	flaws *tree
	rows  row.Builder
}

// doubtPrefix follows the prefixes of all calls.
const doubtPrefix = "\xff\xff"

type totals struct {
	Weight    int64
	Accs      []aggregate.Acc
	Shown     row.Row // the results at the last barrier, or ""
	IsChanged bool    // since then
}

// Process implements [dataflow.Processor].
func (g *group) Process(c *context, in Change) error {
	t := must(g.groups.Get(c))
	if t == nil {
		if g.Closing != nil && !g.Closing.open(c) {
			return nil
		}
		t = &totals{Accs: make([]aggregate.Acc, len(g.calls))}
	}
	switch g.reason {
	case listing:
		g.emit(c, t.Shown, 1)
		return nil
	case settling:
		return g.settle(c, t)
	}
	if !t.IsChanged && g.Closing == nil {
		t.IsChanged = true
		g.touch(c.Key())
	}
	if g.reason == draining {
		g.sorted.tree.hold()
		for _, in := range g.runs.next() {
			g.add(c, t, in)
		}
		g.sorted.tree.release(c)
	} else {
		g.add(c, t, in)
	}
	return g.groups.Set(c, t)
}

func (g *group) add(c *context, t *totals, in Change) {
	t.Weight += in.Weight
	if in.Row.MayHaveFailed() {
		g.accumulateFlawed(c, t.Accs, in)
	} else {
		g.accumulate(c, t.Accs, in.Row, in.Weight)
	}
}

// accumulateFlawed adds a row to the calls that can take it, and notes why the others cannot.
func (g *group) accumulateFlawed(c *context, accs []aggregate.Acc, in Change) {
	doubt := doubtOf(in.Row.Decode(g.values))
	if isFailed(doubt) {
		g.flaws.put(c, cell{key: doubtPrefix + doubt.S, weight: in.Weight})
	}
	for i := range g.calls {
		call := &g.calls[i]
		switch v := call.failedInput(g.values); {
		case isFailed(doubt) && call.Name != Sample:
		case isFailed(v):
			g.flaws.put(c, cell{key: call.prefix + v.S, weight: in.Weight})
		default:
			g.addTo(c, call, &accs[i], in.Weight)
		}
	}
}

func (g *group) settle(c *context, t *totals) error {
	if t.Weight < 0 {
		return errNegative
	}
	if t.Weight == 0 && !g.IsGlobal {
		g.emit(c, t.Shown, -1)
		return g.groups.Clear(c)
	}
	if now := g.results(c, t); now != t.Shown {
		g.emit(c, t.Shown, -1)
		g.emit(c, now, 1)
		t.Shown = own(now)
	}
	t.IsChanged = false
	return g.groups.Set(c, t)
}

func (g *group) results(c *context, t *totals) row.Row {
	if g.flaws != nil && g.flaws.root(c).Weight != 0 {
		return g.flawedResults(c, t)
	}
	return g.rows.End(g.appendResults(g.rows.Begin(), func(i int) row.Value {
		return g.result(c, &g.calls[i], t.Accs[i])
	}))
}

// flawedResults is results for a group with flawed rows. It is in doubt itself if all its rows are.
func (g *group) flawedResults(c *context, t *totals) row.Row {
	doubt := g.flaws.firstFailed(c, doubtPrefix)
	results := row.Row(g.appendResults(nil, func(i int) row.Value {
		call := &g.calls[i]
		if isFailed(doubt) && call.Name != Sample {
			return doubt
		}
		if v := g.flaws.firstFailed(c, call.prefix); isFailed(v) {
			return v
		}
		return g.result(c, call, t.Accs[i])
	}))
	if doubtful := g.flaws.root(c).Weight - g.flaws.rank(c, doubtPrefix); !g.IsGlobal && doubtful == t.Weight {
		results += doubtFor(doubt)
	}
	return results
}

func (g *group) emit(c *context, results row.Row, weight int64) {
	if results != "" {
		c.Emit(Change{g.rows.Concat(c.Key(), results), weight})
	}
}

// OnTimer closes a key.
func (g *group) OnTimer(c *context, at time.Time) error {
	c.EmitAt(Change{g.rows.Concat(c.Key(), g.results(c, must(g.groups.Get(c)))), 1}, at.Add(-1))
	g.forget(c)
	return g.groups.Clear(c)
}
