//go:build system

package order

import (
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/pattern"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func always(event) bool { return true }

func second(_ event, s string) string { return s }

func TestMistakesAtBuildTime(t *testing.T) {
	a := pattern.Begin("a", always)
	find := func(p pattern.Pattern[event]) func(*dataflow.Graph, keyed) {
		return func(_ *dataflow.Graph, k keyed) { pattern.Find(k, "step", p, sec) }
	}
	over := func(f dataflow.Frame, opts ...dataflow.Option) func(*dataflow.Graph, keyed) {
		return func(_ *dataflow.Graph, k keyed) { dataflow.Over(k, "step", f, ids, second, opts...) }
	}
	untimed := func(g *dataflow.Graph) keyed { return byKey(dataflowtest.FromSlice(g, "untimed", []event{}), "u") }

	for want, f := range map[string]func(*dataflow.Graph, keyed){
		"option InOrder does not apply": func(g *dataflow.Graph, _ keyed) {
			dataflow.KeyBy(timed(g, "other", nil), "step", keyOf, dataflow.InOrder())
		},
		`source "untimed"`: func(g *dataflow.Graph, _ keyed) { dataflow.Sort(untimed(g), "step") },
		"records wait in state": func(g *dataflow.Graph, k keyed) {
			s := dataflow.Map(timed(g, "other", nil), "any", func(e event) any { return e })
			dataflow.Sort(dataflow.KeyBy(s, "zero", func(any) int { return 0 }), "step")
		},
		"not that of a processor": func(g *dataflow.Graph, _ keyed) {
			dataflow.OutputOf(timed(g, "step", nil), alarms)
		},
		"taken by an output of int64": func(_ *dataflow.Graph, k keyed) {
			s := dataflow.Sort(k, "step")
			dataflow.OutputOf(s, alarms)
			dataflow.OutputOf(s, dataflow.NewOutput[string]("alarms"))
		},
		"dataflow.Preload": func(g *dataflow.Graph, k keyed) {
			dataflow.AsOf(k, "step", dataflow.Upsert(untimed(g), "rows", rowOf), joined)
		},
		"the step needs event times": func(g *dataflow.Graph, k keyed) {
			dataflow.AsOf(untimed(g), "step", dataflow.Upsert(k, "rows", rowOf), joined)
		},
		"is 0s; it must be positive": func(_ *dataflow.Graph, k keyed) { dataflow.Dedupe(k, "step", 0) },
		"has no Merge": func(_ *dataflow.Graph, k keyed) {
			unmerged := ids
			unmerged.Merge = nil
			dataflow.Over(k, "step", dataflow.LastRows(2), unmerged, second)
		},
		"last 0 rows":        over(dataflow.Frame{}),
		"last -1s":           over(dataflow.LastTime(-sec)),
		"expires by itself":  over(dataflow.LastTime(sec), dataflow.Expire(sec)),
		"the time limit":     func(_ *dataflow.Graph, k keyed) { pattern.Find(k, "step", a, 0) },
		"with Begin":         find(pattern.Pattern[event]{}.Times(1, 1)),
		"the same name":      find(a.Then("a", always)),
		"function is nil":    find(a.Then("b", nil)),
		"function of If":     find(a.If(nil)),
		"Times(2, 1)":        find(a.Times(2, 1)),
		"takes no records":   find(a.Without("b", always).Times(2, 2)),
		"at most one record": find(a.Consecutive()),
		"never with more":    find(a.Times(3, 5)),
	} {
		_, err := build(func(g *dataflow.Graph) { f(g, byKey(timed(g, "in", nil), "key")) })
		for _, part := range []string{want, "_test.go:", `step "step"`} {
			if err == nil || !strings.Contains(err.Error(), part) {
				t.Errorf("%s: got %v, want an error with %q", want, err, part)
			}
		}
	}
}

func TestMistakesAtRunTime(t *testing.T) {
	look := func(step string) func(keyed) {
		return func(k keyed) {
			p := pattern.Begin("a", always).Then("b", always).If(func(taken pattern.Steps[event], _ event) bool {
				return taken.First(step).ID == 0
			})
			pattern.Find(k, "step", p, 10*sec)
		}
	}
	for want, f := range map[string]func(keyed){
		`no step "A" that takes records; it has ["a" "b"]`: look("A"),
		`step "b" of the pattern has taken no record`:      look("b"),
		`output "alarms" of int64 has no stream`: func(k keyed) {
			dataflow.Connect(k, "step", k, func() alarmer { return alarmer{} }, dataflow.InOrder())
		},
	} {
		virtual.Test(t, func(t *testing.T) {
			_, err := run(t, actors.Config{Parallelism: 1}, func(g *dataflow.Graph) {
				f(byKey(timed(g, "in", []event{{1, "k", 1, 0}, {2, "k", 2, 0}}), "key"))
			}, nil)
			if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "Key:k") {
				t.Errorf("got %v, want an error with the record and %q", err, want)
			}
		})
	}
}

type alarmer struct{}

func (alarmer) ProcessLeft(*dataflow.Context[string, string], event) error { return nil }

func (alarmer) ProcessRight(c *dataflow.Context[string, string], _ event) error {
	alarms.Emit(c, 1)
	return nil
}
