package node

import (
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestHistorySurvivesItsLeader loses the leader of a job with its disk. Each event and the samples from before are
// there once: while the node runs, while it is gone, and when it is back with an empty disk.
func TestHistorySurvivesItsLeader(t *testing.T) {
	long.Only(t)
	simulate(t, testHistorySurvivesItsLeader)
}

func testHistorySurvivesItsLeader(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	lost := tc.run("a", "x").Lead
	others := slices.DeleteFunc(slices.Clone(tc.names), func(name string) bool { return name == lost })
	tc.awaitReady()
	time.Sleep(2 * time.Second)
	before := timestamppb.Now()
	time.Sleep(6 * time.Second)

	check := func(when string) {
		for _, through := range others {
			tc.await(when+", "+through+" has the history", func() (bool, any) {
				c := tc.client(through)
				events, err := c.ListEvents(t.Context(), &nodev1.ListEventsRequest{
					Name: "x", To: before, Kinds: []nodev1.JobEvent_Kind{nodev1.JobEvent_KIND_STARTED},
				})
				figures, _ := c.ReadHistory(t.Context(), &nodev1.ReadHistoryRequest{Name: "x", To: before})
				return len(events.GetEvents()) == 1 && events.Events[0].Node == lost &&
					len(figures.GetVerdicts()) > 0 && figures.First.AsTime().Before(before.AsTime()), []any{events, err}
			})
		}
	}
	check("at first")
	for _, name := range others {
		own, err := tc.client(name).ListEvents(t.Context(), &nodev1.ListEventsRequest{Name: "x", Own: true})
		if err != nil || slices.ContainsFunc(own.Events, func(e *nodev1.JobEvent) bool { return e.Node == lost }) {
			t.Errorf("%s answers from a copy beside its original: %v, %v", name, own, err)
		}
	}
	tc.stop(lost)
	tc.deleteDisk(lost)
	check("without the leader")
	tc.start(lost, nil)
	tc.awaitJob(others[0], "x", "it runs again", func(j *nodev1.Job) bool { return j.Opened != nil && j.Run > 1 })
	tc.awaitReady()
	check("with an empty disk")

	tc.mustEnd(others[0], "x", nodev1.StopJobRequest_HOW_FORGET)
	time.Sleep(6 * time.Second)
	tc.awaitDeleted("x")
}
