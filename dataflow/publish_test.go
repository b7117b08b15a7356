package dataflow_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
)

func TestWarningOfRawJoin(t *testing.T) {
	type update = dataflow.Update[string, int]
	key := func(u update) string { return u.Key }
	g, err := dataflow.Define("joins", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		cents := centsOf(g)
		joined := dataflow.JoinTables(cents, "joined", cents, func(string, *int, *int) (int, bool) { return 0, true })
		for name, updates := range map[string]dataflow.Stream[update]{
			"no-join":   cents.Updates(),
			"filtered":  dataflow.Filter(joined.Updates(), "filter", func(update) bool { return true }),
			"timed":     dataflow.Latest(joined.Updates(), "every", key, dataflow.Every(0)),
			"settled":   dataflow.Latest(joined.Updates(), "latest", key, dataflow.AtBarrier()),
			"published": dataflow.Publish(joined, "published"),
		} {
			file.WriteJSON(updates, name, name)
		}
		file.WriteJSON(joined.Updates(), "accepted", "accepted", dataflow.EarlyResults())
	}).Build(&struct{}{})
	if err != nil {
		t.Fatal(err)
	}
	var warned []string
	for _, w := range g.Warnings {
		if strings.Contains(w.Text, `each update of the join "joined"`) {
			warned = append(warned, w.Step)
		}
	}
	slices.Sort(warned)
	if want := []string{"filtered", "timed"}; !slices.Equal(warned, want) {
		t.Errorf("got warnings for %q, want %q", warned, want)
	}
}
