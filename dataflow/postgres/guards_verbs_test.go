//go:build linux

package postgres_test

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/pattern"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// A note is the record of the flows in which guards are tried. Its type does not show which notes stand for a Gap.
type note struct{ Text string }

type (
	notes     = dataflow.Stream[note]
	noteTable = dataflow.Table[string, note]
	options   = []dataflow.Option
)

var gapNote = note{"gap"}

// A guardedVerb adds the step "v". Its functions drop the gapNote if the verb lets them.
type guardedVerb struct {
	name string
	want verdicts // without options
	add  func(in notes, o options) notes
}

const (
	passes   = appendsAgain | processesAgain
	stateful = missesHeld | mixesTimes
	none     = 0
)

var guardedVerbs = []guardedVerb{
	{"Map", passes | retimes, func(in notes, o options) notes { return dataflow.Map(in, "v", itself, o...) }},
	{"Filter", retimes, func(in notes, o options) notes { return dataflow.Filter(in, "v", isRow, o...) }},
	{"FilterMap", retimes, func(in notes, o options) notes { return dataflow.FilterMap(in, "v", ifRow, o...) }},
	{"FlatMap", processesAgain | retimes, func(in notes, o options) notes {
		return dataflow.FlatMap(in, "v", rowsOf, o...)
	}},
	{"TryMap", passes | retimes, func(in notes, o options) notes {
		good, _ := dataflow.TryMap(in, "v", func(n note) (note, error) { return n, nil }, o...)
		return good
	}},
	{"TryMap with failures", retimes, func(in notes, o options) notes {
		return withoutFailures(dataflow.TryMap(in, "v", refuseGap, o...))
	}},
	{"Call", passes, func(in notes, o options) notes {
		good, _ := dataflow.Call(in, "v", func(_ context.Context, n note) (note, error) { return n, nil },
			as[dataflow.CallOption](o)...)
		return good
	}},
	{"CallBatch with failures", none, func(in notes, o options) notes {
		fail := func(context.Context, []note) ([]note, error) { return nil, errors.New("refused") }
		return withoutFailures(dataflow.CallBatch(in, "v", 1, fail, as[dataflow.CallOption](o)...))
	}},
	{"Branch", retimes | noOptions, func(in notes, _ options) notes { return dataflow.Branch(in, "v", isRow)[0] }},
	{"Union", passes | noOptions, func(in notes, _ options) notes { return dataflow.Union(in, "v", in) }},
	{"Rebalance", passes, func(in notes, o options) notes {
		return dataflow.Map(dataflow.Rebalance(in), "v", itself, o...)
	}},
	{"Broadcast", passes, func(in notes, o options) notes {
		return dataflow.Map(dataflow.Broadcast(in), "v", itself, o...)
	}},
	{"Retime", passes | retimes, func(in notes, o options) notes { return dataflow.Retime(in, "v", atNoon, 0, o...) }},
	{"Lookup", retimes | noOptions, func(in notes, _ options) notes {
		return dataflow.Lookup(in, "v", dataflow.Refresh(noSide, time.Hour), textOf, lookUpRow)
	}},
	{"Lookup in a shared table", none, func(in notes, o options) notes {
		return dataflow.LookupWith(in, "v", dataflow.Share(otherTable(in)), textOf, lookUpRow, o...)
	}},
	{"Consult", processesAgain, func(in notes, o options) notes {
		consult := func(n note, _ dataflow.View[string, note]) iter.Seq[note] { return rowsOf(n) }
		return dataflow.Consult(in, "v", otherTable(in), consult, o...)
	}},
	{"Through", passes, func(in notes, o options) notes {
		return dataflow.Through[note, note](in, "v", dataflowtest.NewCollected[note]().Sink(), o...)
	}},

	{"Process", passes | stateful, func(in notes, o options) notes {
		return dataflow.Process(byText(in), "v", newNoteKeeper, o...)
	}},
	{"Process without state", stateful, func(in notes, o options) notes {
		return dataflow.Process(byText(in), "v", func() gapDropper { return gapDropper{} }, o...)
	}},
	{"OutputOf", stateful, func(in notes, o options) notes {
		main := dataflow.Process(byText(in), "v", func() gapDropper { return gapDropper{} }, o...)
		return dataflow.OutputOf(main, dataflow.NewOutput[note]("side"))
	}},
	{"KeepKey", stateful, func(in notes, o options) notes {
		rows := dataflow.Process(byText(in), "rows", func() gapDropper { return gapDropper{} }, dataflow.AnyOrder())
		return dataflow.Process(dataflow.KeepKey(rows, "kept", textOf), "v", newNoteKeeper, o...)
	}},
	{"Connect", passes | stateful | readsReference, func(in notes, o options) notes {
		k := byText(in)
		return dataflow.Connect(k, "v", k, newNoteKeeper, o...)
	}},
	{"Sort", none, func(in notes, o options) notes { return dataflow.Sort(byText(in), "v", o...) }},
	{"Dedupe", stateful, func(in notes, o options) notes { return dataflow.Dedupe(byText(in), "v", time.Hour, o...) }},
	{"Top", stateful, func(in notes, o options) notes {
		return asNotes(dataflow.Top(byText(in), "v", 2, compareNotes, o...))
	}},
	{"Improving", stateful, func(in notes, o options) notes {
		return dataflow.Improving(byText(in), "v", itself, compareNotes, as[dataflow.JoinOption](o)...)
	}},
	{"Match", missesHeld | readsReference, func(in notes, o options) notes {
		k := byText(in)
		return dataflow.Match(k, "v", k, pairNotes, as[dataflow.JoinOption](o)...)
	}},
	{"Attach", stateful | readsReference, func(in notes, o options) notes {
		k := byText(in)
		return dataflow.Attach(k, "v", k, pairNotes, as[dataflow.JoinOption](o)...)
	}},
	{"Over", none, func(in notes, o options) notes {
		pass := func(n note, _ int64) note { return n }
		return dataflow.Over(byText(in), "v", dataflow.LastRows(2), countNotes, pass, o...)
	}},
	{"pattern.Find", none, func(in notes, o options) notes {
		found, _ := pattern.Find(byText(in), "v", pattern.Begin("row", isRow), time.Hour, o...)
		return asNotes(found)
	}},
	{"Rolling", mixesTimes, func(in notes, o options) notes {
		return asNotes(dataflow.Rolling(byText(in), "v", countNotes, o...))
	}},
	{"Latest at barriers", stateful | settlesJoin, func(in notes, o options) notes {
		return dataflow.Latest(in, "v", textOf, dataflow.AtBarrier(), o...)
	}},
	{"Latest at the end", stateful | settlesJoin, func(in notes, o options) notes {
		return dataflow.Latest(in, "v", textOf, dataflow.AtEnd(), o...)
	}},
	{"Latest every hour", stateful, func(in notes, o options) notes {
		return dataflow.Latest(in, "v", textOf, dataflow.Every(time.Hour), o...)
	}},

	{"Aggregate", none, func(in notes, o options) notes {
		return asNotes(dataflow.Aggregate(hourly(in), "v", countNotes, o...))
	}},
	{"WindowAll", none, func(in notes, o options) notes {
		all := dataflow.WindowAll(in, "all", window.Tumbling(time.Hour))
		return asNotes(dataflow.Aggregate(all, "v", countNotes, o...))
	}},
	{"AggregateEarly", none, func(in notes, o options) notes {
		return asNotes(dataflow.AggregateEarly(hourly(in), "v", countNotes, dataflow.AtBarrier(), o...))
	}},
	{"Combine", none, func(in notes, o options) notes {
		partial := dataflow.Combine(hourly(in), "v", countNotes, o...)
		return asNotes(dataflow.Aggregate(partial, "sum", agg.Partial(countNotes)))
	}},
	{"Late", noOptions, func(in notes, _ options) notes {
		w := hourly(in)
		dataflow.Aggregate(w, "count", countNotes)
		return dataflow.Late(w, "v")
	}},
	{"Join", none, func(in notes, o options) notes {
		w := hourly(in)
		return dataflow.Join(w, "v", w, pairNotes, o...)
	}},
	{"CoGroup", none, func(in notes, o options) notes {
		w := hourly(in)
		return dataflow.CoGroup(w, "v", w, func(_ string, a, _ []note) iter.Seq[note] { return slices.Values(a) }, o...)
	}},
	{"Within", none, func(in notes, o options) notes {
		k := byText(in)
		return dataflow.Within(k, "v", k, 0, time.Hour, joinNotes, o...)
	}},
	{"AsOf", none, func(in notes, o options) notes {
		return dataflow.AsOf(byText(in), "v", otherTable(in), lookUpRow, o...)
	}},

	{"Upsert", passes | missesHeld, func(in notes, o options) notes {
		return asNotes(dataflow.Upsert(byText(in), "v", func(n note) (note, bool) { return n, true }, o...).Updates())
	}},
	{"Fold", mixesTimes, func(in notes, o options) notes {
		return asNotes(dataflow.Fold(byText(in), "v", countNotes, o...).Updates())
	}},
	{"WindowTable", mixesTimes | alwaysMixes, func(in notes, o options) notes {
		revisions := dataflow.AggregateEarly(hourly(in), "count", countNotes, dataflow.AtBarrier())
		return asNotes(dataflow.WindowTable(revisions, "v", time.Hour, o...).Updates())
	}},
	{"MapRows", none, func(in notes, o options) notes {
		keep := func(_ string, n note) (note, bool) { return ifRow(n) }
		return asNotes(dataflow.MapRows(asTable(in, "table"), "v", keep, o...).Updates())
	}},
	{"Regroup", mixesTimes, func(in notes, o options) notes {
		return asNotes(dataflow.Regroup(asTable(in, "table"), "v", keyOfRow, countNotes, o...).Updates())
	}},
	{"Rank", mixesTimes, func(in notes, o options) notes {
		return asNotes(dataflow.Rank(asTable(in, "table"), "v", keyOfRow, 1, compareNotes, o...).Updates())
	}},
	{"JoinTables", mixesTimes | joinsTables, func(in notes, o options) notes {
		rows := asTable(in, "table")
		return asNotes(dataflow.JoinTables(rows, "v", rows, joinNotes, o...).Updates())
	}},
	{"JoinBy", mixesTimes | joinsTables, func(in notes, o options) notes {
		rows := asTable(in, "table")
		return asNotes(dataflow.JoinBy(rows, "v", rows, textOf, referToNote, o...).Updates())
	}},
	{"JoinOn", mixesTimes | joinsTables, func(in notes, o options) notes {
		rows := asTable(in, "table")
		return asNotes(dataflow.JoinOn(rows, "v", rows, keyOfRow, referToNote, o...).Updates())
	}},
	{"Publish", settlesJoin | noOptions, func(in notes, _ options) notes {
		return asNotes(dataflow.Publish(asTable(in, "table"), "v"))
	}},
	{"Serve", passes | retimes, func(in notes, o options) notes {
		dataflow.Serve(asTable(in, "table"), "v", o...)
		return in
	}},
}

var (
	countNotes = agg.Count[note]()
	noSide     = dataflow.SideFunc[string, note](func() (map[string]note, error) { return nil, nil })
)

func itself(n note) note                                 { return n }
func textOf(n note) string                               { return n.Text }
func isRow(n note) bool                                  { return n != gapNote }
func ifRow(n note) (note, bool)                          { return n, isRow(n) }
func atNoon(note) time.Time                              { return time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC) }
func compareNotes(a, b note) int                         { return cmp.Compare(a.Text, b.Text) }
func keyOfRow(key string, _ note) string                 { return key }
func pairNotes(_ string, a, _ note) note                 { return a }
func lookUpRow(n, _ note, _ bool) (note, bool)           { return ifRow(n) }
func joinNotes(key string, _, _ *note) (note, bool)      { return ifRow(note{key}) }
func referToNote(_ string, n note, _ *note) (note, bool) { return ifRow(n) }

func rowsOf(n note) iter.Seq[note] {
	return slices.Values(slices.DeleteFunc([]note{n}, func(n note) bool { return !isRow(n) }))
}

func refuseGap(n note) (note, error) {
	if !isRow(n) {
		return n, errors.New("no row")
	}
	return n, nil
}

func as[T any](all options) (converted []T) {
	for _, o := range all {
		converted = append(converted, any(o).(T))
	}
	return converted
}

func asNotes[T any](s dataflow.Stream[T]) notes {
	return dataflow.Map(s, "as-notes", func(v T) note {
		if u, ok := any(v).(dataflow.Update[string, note]); ok {
			return u.After
		}
		return note{"result"}
	})
}

func withoutFailures(good notes, bad dataflow.Stream[dataflow.Failure[note]]) notes {
	dataflow.Filter(bad, "failures", func(dataflow.Failure[note]) bool { return false })
	return good
}

func byText(in notes) dataflow.Keyed[string, note] { return dataflow.KeyBy(in, "by-text", textOf) }

func hourly(in notes) dataflow.Windowed[string, note] {
	return dataflow.Window(byText(in), window.Tumbling(time.Hour))
}

// asTable makes a table without a step that a guard would examine.
func asTable(in notes, name string) noteTable {
	return dataflow.TableOf(dataflow.Map(in, name, func(n note) dataflow.Update[string, note] {
		return dataflow.Update[string, note]{Key: n.Text, After: n}
	}))
}

func otherTable(in notes) noteTable {
	rows := dataflowtest.FromSlice(in.Graph(), "other", []note{{"row"}}, dataflow.EventTime(atNoon, 0))
	return asTable(rows, "other-table")
}

// A noteKeeper stores each note, and passes it on.
type noteKeeper struct{ last dataflow.Value[note] }

func newNoteKeeper() *noteKeeper { return &noteKeeper{dataflow.NewValue[note]("last")} }

func (p *noteKeeper) Process(c *dataflow.Context[string, note], n note) error {
	c.Emit(n)
	return p.last.Set(c, n)
}

func (p *noteKeeper) ProcessLeft(c *dataflow.Context[string, note], n note) error {
	return p.Process(c, n)
}

func (p *noteKeeper) ProcessRight(c *dataflow.Context[string, note], n note) error {
	return p.last.Set(c, n)
}

type gapDropper struct{}

func (gapDropper) Process(c *dataflow.Context[string, note], n note) error {
	if isRow(n) {
		c.Emit(n)
	}
	return nil
}
