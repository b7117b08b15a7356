package history

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestRestingJob checks that a job that rests is seldom looked at, and that its points still add up to its counts.
func TestRestingJob(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var looks, count int64
		r := NewRecorder(Open(Config{}), &actors.Events{})
		began := time.Now()
		r.Start(Lead{IsResting: func() bool { return true }, Status: func() *nodev1.Status {
			looks++
			if time.Since(began) > 12*time.Second {
				count = 7
			}
			return &nodev1.Status{
				Job: &nodev1.Job{State: nodev1.Job_STATE_RUNNING}, Time: timestamppb.Now(), Plan: &nodev1.Plan{},
				Stats: &nodev1.JobStats{
					Phase: string(stats.Running), MeasuredNanos: int64(10 * time.Second),
					Counters: []*nodev1.JobStats_Counter{{Step: "in", Name: "polls", Value: count}},
				},
			}
		}})
		var sum float32
		for range 30 {
			time.Sleep(time.Second)
			synctest.Wait()
			if r.end != time.Now().UnixNano() {
				t.Errorf("there is no point after %v", time.Since(began))
			}
			sum += r.latest.mean[slices.Index(r.latest.keys, key{"counter:polls", "in"})]
		}
		r.Stop("ended", nil)
		if sum != 7 || looks > 10 {
			t.Errorf("got the count %v in %d looks, want 7 in at most 10", sum, looks)
		}
	})
}
