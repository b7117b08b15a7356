package dataflow_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// warningsWith returns the warnings of a flow that have a text.
func warningsWith(t *testing.T, f *dataflow.Flow, text string) (all []string) {
	t.Helper()
	g, err := f.Build(f.Params())
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range g.Warnings {
		if strings.Contains(w.Text, text) {
			all = append(all, w.String())
			if !strings.HasSuffix(w.At.File, "mistakes_test.go") {
				t.Errorf("the warning is not at the user's line: %v", w)
			}
		}
	}
	return all
}

// TestDurationsWithoutUnit also follows the remedy.
func TestDurationsWithoutUnit(t *testing.T) {
	for d, want := range map[time.Duration]int{60: 19, 60 * time.Second: 0} {
		f := dataflow.Define("tiny", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			at := func(string) time.Time { return time.Time{} }
			s := dataflowtest.FromSlice(g, "in", []string{"a"}, dataflow.EventTime(at, d), dataflow.Idle[string](d),
				dataflow.MaxAhead[string](d), dataflow.MaxBehind[string](d, nil), dataflow.MaxDrift[string](d),
				dataflow.Advance[string](d))
			k := dataflow.KeyBy(s, "key", first)
			dataflow.Window(k, window.Tumbling(d))
			dataflow.Window(k, window.Sliding(time.Hour, d).AllowLateness(d).WithOffset(-d))
			dataflow.Window(k, window.Session(d))
			dataflow.Dedupe(k, "dedupe", d)
			dataflow.Rolling(k, "rolling", agg.Count[string](), dataflow.Expire(d))
			dataflow.Latest(s, "latest", first, dataflow.Every(d))
			dataflow.Retime(s, "retime", at, d)
			dataflow.Over(k, "over", dataflow.LastTime(d), agg.Count[string](), func(string, int64) int { return 0 })
			dataflow.Within(k, "within", k, 0, d, func(string, *string, *string) (int, bool) { return 0, true })
			dataflow.Within(k, "after", k, 1, time.Hour, func(string, *string, *string) (int, bool) { return 0, true })
			dataflow.Call(s, "call", func(context.Context, string) (int, error) { return 0, nil }, dataflow.Timeout(d))
		}).WithGoals(dataflow.Goals{Latency: d})
		if got := warningsWith(t, f, "60*time.Second"); len(got) != want {
			t.Errorf("%v: got %d warnings, want %d:\n%s", d, len(got), want, strings.Join(got, "\n"))
		}
	}
}

func TestFieldsThatAreLeftOut(t *testing.T) {
	type hidden struct{ user string }
	type fine struct {
		At    time.Time
		None  struct{}
		cache string
	}
	type mistagged struct {
		Card string `flyball:"secret,Number"`
	}
	type params struct {
		in    string `default:"in.json"`
		cache string
	}
	f := dataflow.Define("fields", dataflow.ExactlyOnce, func(g *dataflow.Graph, p params) {
		in := file.ReadJSON[hidden](g, "in", "in.json")
		file.WriteJSON(dataflow.Map(in, "wrap", func(hidden) []struct{ Value *hidden } { return nil }), "out", "a/out")
		file.WriteJSON(dataflow.Map(in, "fine", func(h hidden) fine { return fine{cache: h.user + p.in + p.cache} }),
			"good", "b/out")
		file.ReadJSON[mistagged](g, "cards", "in.json")
	})
	for text, want := range map[string]int{"hidden has no exported": 2, "exported": 3, "parameter in ": 1, "Card": 1} {
		if got := warningsWith(t, f, text); len(got) != want {
			t.Errorf("got %q, want %d warnings with %q", got, want, text)
		}
	}
}
