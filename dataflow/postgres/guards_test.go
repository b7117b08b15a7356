//go:build linux

package postgres_test

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/postgres"
)

// These tests take each guard that decides by the steps of a flow through every verb and option. They are in this
// module because it is the lowest that has all guards. They need no server.

// verdicts has a bit for each guard that decides in the way that its name says.
type verdicts uint

const (
	appendsAgain   verdicts = 1 << iota // a table may be read again into a sink that appends
	processesAgain                      // it may be read again into a processor
	retimes                             // Retime may give the source its watermarks
	settlesJoin                         // a sink gets no warning of an earlier join's intermediate rows
	joinsTables                         // a sink gets a warning of the step's own intermediate rows
	missesHeld                          // the step gets a warning of reference data that an earlier step holds
	mixesTimes                          // an AsOf gets a warning that the step's rows may be of other times

	// These say how options change the verdicts.
	noOptions      // the verb takes none
	readsReference // it needs its reference data, in whatever order
	alwaysMixes    // no option keeps its times apart
)

// A guard builds a flow around a verb, and reports its verdict. An error means that the verb refuses an option.
type guard struct {
	name    string
	verdict verdicts
	decide  func(t *testing.T, verb func(notes) notes) (bool, error)
}

var guards = []guard{
	{"appendsAgain", appendsAgain, func(_ *testing.T, verb func(notes) notes) (bool, error) { return mayReread(verb) }},
	{"processesAgain", processesAgain, func(_ *testing.T, verb func(notes) notes) (bool, error) {
		return mayReread(func(in notes) notes {
			return dataflow.Process(dataflow.KeyBy(verb(in), "keyed", textOf), "keeper", newNoteKeeper)
		})
	}},
	{"retimes", retimes, func(_ *testing.T, verb func(notes) notes) (bool, error) {
		_, err := buildNotes(func(g *dataflow.Graph) notes {
			return dataflow.Retime(verb(dataflowtest.FromSlice(g, "in", []note{})), "retime", atNoon, 0)
		})
		return err == nil, nil
	}},
	{"settlesJoin", settlesJoin, func(_ *testing.T, verb func(notes) notes) (bool, error) {
		g, err := buildNotes(func(g *dataflow.Graph) notes {
			rows := asTable(timedNotes(g), "rows-of-join")
			joined := dataflow.JoinTables(rows, "join", rows, joinNotes).Updates()
			return verb(dataflow.Map(joined, "joined", func(u dataflow.Update[string, note]) note { return u.After }))
		})
		return !warns(g, "out", "each update of the join"), err
	}},
	{"joinsTables", joinsTables, func(_ *testing.T, verb func(notes) notes) (bool, error) {
		g, err := buildNotes(func(g *dataflow.Graph) notes { return verb(timedNotes(g)) })
		return warns(g, "out", "each update of the join"), err
	}},
	{"missesHeld", missesHeld, func(t *testing.T, verb func(notes) notes) (bool, error) {
		g, err := buildNotes(func(g *dataflow.Graph) notes {
			reference := file.ReadJSON(g, "reference", filepath.Join(t.TempDir(), "*.jsonl"), file.Follow[note](),
				dataflow.EventTime(atNoon, 0), dataflow.Preload[note]())
			held := dataflow.Sort(dataflow.KeyBy(reference, "reference-keys", textOf), "held")
			return verb(dataflow.Union(timedNotes(g), "both", held))
		})
		return warns(g, "v", "misses the latest records"), err
	}},
	{"mixesTimes", mixesTimes, func(_ *testing.T, verb func(notes) notes) (bool, error) {
		g, err := buildNotes(func(g *dataflow.Graph) notes {
			in := timedNotes(g)
			return dataflow.AsOf(dataflow.KeyBy(in, "keyed", textOf), "as-of", asTable(verb(in), "versions"), lookUpRow)
		})
		return warns(g, "as-of", `step "v"`), err
	}},
}

// A guardedOption is an option and its effect on the verdicts of a verb.
type guardedOption struct {
	option dataflow.Option
	change func(verdicts) verdicts // nil if they stay
}

var guardedOptions = map[string]guardedOption{
	"Alias":        {option: dataflow.Alias("old")},
	"Fill":         {option: dataflow.Fill()},
	"OnRefused":    {option: dataflow.OnRefused(dataflow.Drop)},
	"Parallelism":  {option: dataflow.Parallelism(0)},
	"Reset":        {option: dataflow.Reset(2)},
	"SplitHotKeys": {option: dataflow.SplitHotKeys()},
	"Version":      {option: dataflow.Version(2)},
	"EarlyResults": {option: dataflow.EarlyResults()},
	"Listable":     {option: dataflow.Listable()},
	"InOrder":      {dataflow.InOrder(), sorted},
	"Expire":       {dataflow.Expire(time.Hour), sorted},
	"AnyOrder": {dataflow.AnyOrder(), func(v verdicts) verdicts {
		if v&readsReference == 0 {
			v &^= missesHeld
		}
		if v&alwaysMixes == 0 {
			v &^= mixesTimes
		}
		return v
	}},
}

// sorted returns the verdicts of a step that waits for the watermark. Rows may overtake a Gap there.
func sorted(v verdicts) verdicts { return v &^ (passes | stateful) }

func TestGuardsKnowEachVerbAndOption(t *testing.T) {
	t.Parallel()
	applied := map[string]bool{}
	for _, v := range guardedVerbs {
		try := func(name string, o options, want verdicts) {
			verb := func(in notes) notes { return v.add(in, o) }
			g, err := buildNotes(func(g *dataflow.Graph) notes { return verb(timedNotes(g)) })
			if err != nil && o != nil {
				return // the verb does not take the option
			}
			plain, err := buildNotes(func(g *dataflow.Graph) notes { return v.add(timedNotes(g), nil) })
			if err != nil {
				t.Fatalf("%s: %v", v.name, err)
			}
			applied[name] = true
			for _, s := range g.Steps {
				if before := plain.Step(s.Name); s.Verb == plan.Undeclared || before != nil && before.Verb != s.Verb {
					t.Errorf("%s with %s: step %s has the verb %d", v.name, name, s.Name, s.Verb)
				}
			}
			for _, guard := range guards {
				if got, err := guard.decide(t, verb); err != nil || got != (want&guard.verdict != 0) {
					t.Errorf("%s with %s: %s is %v; error: %v", v.name, name, guard.name, got, err)
				}
			}
		}
		try("no option", nil, v.want)
		for name, o := range guardedOptions {
			switch {
			case v.want&noOptions != 0:
			case o.change == nil:
				try(name, options{o.option}, v.want)
			default:
				try(name, options{o.option}, o.change(v.want))
			}
		}
	}
	for name := range guardedOptions {
		if !applied[name] {
			t.Errorf("no verb takes the option %s", name)
		}
	}
}

// The engine shows that the verdicts above are safe: a sink that may get rows again does get the Gap.
func TestGapReachesSinksThatMayGetRowsAgain(t *testing.T) {
	t.Parallel()
	for _, v := range guardedVerbs {
		if v.want&appendsAgain == 0 || v.name == "Through" { // that sink emits nothing
			continue
		}
		var out *dataflowtest.Collected[note]
		dataflowtest.Run(t, func(g *dataflow.Graph) { out = dataflowtest.Collect(v.add(timedNotes(g), nil), "out") })
		if !slices.Contains(out.Values(), gapNote) {
			t.Errorf("%s has dropped the Gap: %v", v.name, out.Values())
		}
	}
}

func TestGuardsAreTriedWithAllVerbsAndOptions(t *testing.T) {
	t.Parallel()
	find := func(pattern, files string) (names []string) {
		paths, _ := filepath.Glob(files)
		for _, path := range paths {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
				names = append(names, string(m[1]))
			}
		}
		if len(names) == 0 {
			t.Fatalf("%s has no match of %s", files, pattern)
		}
		return slices.Sorted(slices.Values(names))
	}
	tried := append(find(`dataflow\.(\w+)[[(]`, "guards_*test.go"), "Read", "Write") // each flow has these two
	for _, verb := range find("(?m)^- `(\\w+)` ", "../../docs/reference/verbs.md") {
		if !slices.Contains(tried, verb) {
			t.Errorf("add %s to guardedVerbs", verb)
		}
	}
	all := find(`(?m)^func ([A-Z]\w*)\(.*\) Option `, "../*.go")
	if tried := slices.Sorted(maps.Keys(guardedOptions)); !slices.Equal(tried, all) {
		t.Errorf("guardedOptions has %v, want %v", tried, all)
	}
}

// buildNotes builds a flow that appends some notes to the sink "out".
func buildNotes(build func(*dataflow.Graph) notes) (*plan.Graph, error) {
	return dataflow.Define("guards", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		dataflowtest.Collect(build(g), "out")
	}).Build(&struct{}{})
}

func timedNotes(g *dataflow.Graph) notes {
	return dataflowtest.FromSlice(g, "in", []note{{"a"}, gapNote, {"b"}}, dataflow.EventTime(atNoon, 0))
}

func warns(g *plan.Graph, step, text string) bool {
	return g != nil && slices.ContainsFunc(g.Warnings, func(w plan.Warning) bool {
		return w.Step == step && strings.Contains(w.Text, text)
	})
}

// mayReread reports whether the changes of a table may be read again into some steps and a sink.
func mayReread(verb func(notes) notes) (bool, error) {
	var feed *postgres.Feed
	_, err := buildNotes(func(g *dataflow.Graph) notes {
		feed = postgres.Follow(g, "feed", postgres.Database{URL: "postgres://localhost/unused"})
		changes := postgres.ReadChanges[int, feedItem](feed, "items", "items")
		ops := dataflow.Map(changes, "ops", func(c postgres.Change[int, feedItem]) note { return note{string(c.Op)} })
		return verb(dataflow.Retime(ops, "timed", atNoon, 0))
	})
	return err == nil && !postgres.IsCounted(feed), err
}
