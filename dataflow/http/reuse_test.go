package http

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
)

func TestRecentIDs(t *testing.T) {
	var r recentIDs
	now := time.Unix(1e9, 0)
	for i := range 3 * minRecent {
		if r.isReused(strconv.Itoa(i), 1, now, time.Hour) {
			t.Fatalf("ID %d is new", i)
		}
		old := strconv.Itoa(max(0, i-minRecent))
		if !r.isReused(old, 2, now, time.Hour) || r.isReused(old, 1, now, time.Hour) {
			t.Fatalf("after %d IDs, the body of %s is not known", i, old)
		}
	}
	if n := len(r.newer) + len(r.older); n > 2*minRecent {
		t.Errorf("%d IDs are kept", n)
	}
	if r.isReused(strconv.Itoa(3*minRecent-1), 2, now.Add(time.Hour), time.Hour) {
		t.Error("an ID is known for too long")
	}
}

func TestIDsFollowAlias(t *testing.T) {
	g, err := dataflow.Define("hooks", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		ReadJSON(g, "orders", Listener{Address: "localhost:8090"}, dataflow.ReadAlias[Webhook[int]]("requests"))
	}).Build(&struct{}{})
	if err != nil {
		t.Fatal(err)
	}
	if got := g.Step("orders-once").Aliases; !slices.Equal(got, []string{"requests-once"}) {
		t.Errorf("the step with the IDs has the aliases %q, want that of the source", got)
	}
}
