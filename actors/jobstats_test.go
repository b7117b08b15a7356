package actors

import (
	"errors"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/internal/lead"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// TestTrouble checks that the latest failure is reported until a checkpoint is complete, and so is a checkpoint
// that takes too long.
func TestTrouble(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	s := newJobStats("flow", Events{})
	s.startAttempt(1, &plan.Plan{Graph: &plan.Graph{}}, false)
	s.Reported(message.Report{Attempt: 1, Interval: 10 * time.Second, Tasks: []message.TaskReport{{}}})
	for _, c := range []struct {
		do   func()
		want string
	}{
		{func() {}, ""},
		{func() { s.Failed(3, errors.New("no space")) }, "checkpoint 3 failed: no space"},
		{func() { s.setRestarting(2, 0, errors.New("a panic")) }, "it had to restart: a panic"},
		{func() { s.Failed(4, errors.New("no space")) }, "checkpoint 4 failed: no space"},
		{func() { s.Durable(stats.Checkpoint{ID: 5}) }, ""},
		{func() { s.Pending(6, now.Add(-29*time.Second), nil) }, ""},
		{func() { s.Pending(6, now.Add(-30*time.Second), nil) },
			"checkpoint 6 has been under way for 30s, and one is due every 10s"},
		{func() { s.Pending(0, time.Time{}, nil) }, ""},
	} {
		c.do()
		if s.Snapshot(now, 0).Trouble != c.want {
			t.Errorf("got %q, want %q", s.Snapshot(now, 0).Trouble, c.want)
		}
	}
}

// TestLateReport passes on an older report of a host after its last one. The counts of the last one stay, and the
// host's reports of the next attempt count again.
func TestLateReport(t *testing.T) {
	t.Parallel()
	var key stats.CounterKey
	report := func(attempt int, count int64) message.Report {
		return message.Report{Attempt: attempt, Counters: map[stats.CounterKey]int64{key: count}}
	}
	s := newJobStats("flow", Events{})

	s.startAttempt(1, &plan.Plan{Graph: &plan.Graph{}}, false)
	s.record(report(1, 100), true)
	s.Reported(report(1, 90))
	s.endAttempt(lead.Outcome{})

	s.startAttempt(2, &plan.Plan{Graph: &plan.Graph{}}, false)
	s.Reported(report(2, 5))
	if _, counters := s.sums(); counters[key] != 105 {
		t.Errorf("the count is %d, want 105", counters[key])
	}
}
