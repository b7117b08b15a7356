//go:build system

package spatial

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestIdleInputs lets one source fall behind while it counts as idle, so that its changes are delayed. Results then
// depend on timing, but objects must enter and leave in turn, and the last results must be the judge's.
func TestIdleInputs(t *testing.T) {
	t.Parallel()
	virtual.SkipUnderRace(t)
	eachSeed(t, 0, 2, func(t *testing.T, seed uint64) {
		s, takes := newScene(seed, 300), [2]time.Duration{3 * time.Second, 3 * time.Second}
		takes[seed%2] = 16 * time.Second // out of phase with the control period, in which sources look for silence
		var out *dataflowtest.Collected[string]
		f := dataflow.Define("idle", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			source := func(name string, events []event, takes time.Duration) dataflow.Stream[event] {
				return gen.Records(g, name, int64(len(events)), func(i int64) event { return events[i] },
					gen.Splits[event](1), gen.Rate[event](float64(len(events))/takes.Seconds()),
					dataflow.EventTime(event.time, disorder*time.Second), dataflow.Idle[event](10*time.Millisecond))
			}
			all := results(s.space, source("points", s.points, takes[0]), source("queries", s.queries, takes[1]))
			out = dataflowtest.Collect(all, "out", dataflow.Parallelism(1))
		}).WithKeyGroups(s.groups)

		g, err := f.Build(f.Params())
		if err != nil {
			t.Fatal(err)
		}
		j, err := actors.New(g, actors.Config{Parallelism: 2})
		if err != nil {
			t.Fatal(err)
		}
		defer j.Close()
		if err := j.Run(t.Context()); err != nil {
			t.Fatal(err)
		}

		delayed := int64(0)
		for key, n := range j.Stats().Counters {
			if key.Name == "delayed" {
				delayed += n
			}
		}
		if delayed == 0 {
			t.Error("no change was delayed")
		}
		if got, want := s.outcome(t, out.Values()), s.outcome(t, judge(s)); got != want {
			t.Errorf("in the end:\n%s\nwant\n%s", got, want)
		}
	})
}

// outcome returns the objects in each area and the neighbours of each search, by their IDs, after some results.
func (s scene) outcome(t *testing.T, lines []string) string {
	t.Helper()
	ids := map[string]int{}
	for _, e := range slices.Concat(s.points, s.queries) {
		ids[e.Name] = e.ID
	}

	inside, nearest := map[[2]int]bool{}, map[int][]string{}
	for _, line := range lines {
		switch f := strings.Fields(strings.NewReplacer("[", "", "]", "").Replace(line)); f[0] {
		case "enter", "leave":
			pair := [2]int{ids[f[2]], ids[f[3]]}
			if inside[pair] == (f[0] == "enter") {
				t.Errorf("%s: not in turn", line)
			}
			inside[pair] = f[0] == "enter"
		case "nearest":
			nearest[ids[f[2]]] = nil
			for _, neighbour := range f[3:] {
				name, distance, _ := strings.Cut(neighbour, ":")
				nearest[ids[f[2]]] = append(nearest[ids[f[2]]], fmt.Sprint(ids[name], ":", distance))
			}
		}
	}
	maps.DeleteFunc(inside, func(_ [2]int, is bool) bool { return !is })
	maps.DeleteFunc(nearest, func(_ int, list []string) bool { return len(list) == 0 })
	return fmt.Sprint(inside, nearest)
}
