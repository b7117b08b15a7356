package stats

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/governor"
)

func TestCommitPace(t *testing.T) {
	decided := func(gap time.Duration, limit governor.CommitLimit) Commits {
		return Commits{Least: 5 * time.Millisecond, Gap: gap, Limit: limit}
	}
	for _, c := range []struct {
		commits Commits
		want    string
	}{
		{Commits{}, ""},
		{decided(time.Second, governor.LimitedByGap), "at most every 5ms, for -latency 20ms"},
		{decided(time.Second/7, governor.LimitedByCost), "every 140ms, to limit the time that tasks spend on them"},
		{decided(time.Hour, governor.LimitedByLag), "every 10s, while the sources are behind"},
		{decided(time.Second, governor.LimitedByCheckpoints), "every 1s, while checkpoints take their place"},
		{decided(time.Second, governor.LimitedByFailure), "after 1s, because a checkpoint has failed"},
		{decided(0, governor.LimitedByFailure), "only at checkpoints for now, because several have failed"},
		{Commits{Least: time.Minute}, "at each checkpoint, every 10s"},
		{
			Commits{Least: time.Second, KeptOpen: []string{"x"}},
			`at most every 1s, for -latency 20ms; sink "x" publishes only at checkpoints`,
		},
		{Commits{Least: 1, Obstacle: "x"}, "only at checkpoints for now, because x"},
		{Commits{Obstacle: "x", Remedy: "y"}, "only at checkpoints, every 10s, because x; for fresher output, y"},
	} {
		if got := c.commits.Pace(20*time.Millisecond, 10*time.Second); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestGoalCountsUntilCommit(t *testing.T) {
	for name, c := range map[string]struct {
		commits  Commits
		latency  time.Duration
		conflict governor.Conflict
		want     []Kind
	}{
		"missed":         {Commits{Least: 1}, time.Second, 0, []Kind{LateCommits}},
		"explained":      {Commits{Least: 1}, time.Second, governor.LatencyBelowStall, []Kind{GoalConflict}},
		"met as a whole": {Commits{Least: 1}, 85 * time.Millisecond, governor.LatencyBelowStall, nil},
		"costly sink":    {Commits{Obstacle: "x"}, time.Second, 0, nil},
		"on trial":       {Commits{Least: 1, Obstacle: "x"}, time.Second, 0, nil},
	} {
		s := flowStats(func(s *Job) { readOnly(s, 0); s.Tasks[3].Governed.Reason.Conflict = c.conflict })
		s.LatencyGoal, s.Commits = 100*time.Millisecond, c.commits
		s.Commits.Recent.Add(c.latency, 1000)
		var got []Kind
		for _, f := range s.Judge(Record{}).Findings {
			got = append(got, f.Kind)
			if text := s.Words(f).Evidence; !strings.Contains(text, "100ms") {
				t.Errorf("%s: %q lacks the goal", name, text)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got the kinds %v, want %v", name, got, c.want)
		}
	}
}

func TestRecentCommits(t *testing.T) {
	var tracker Tracker
	var s Job
	for i := range int64(60) {
		s.Commits.Latency.Add(time.Millisecond, 1)
		tracker.Observe(time.Unix(i, 0), &s)
		if got, want := s.Commits.Recent.Records(), min(i, 10); got != want {
			t.Fatalf("after %d s: %d recent records, want %d", i, got, want)
		}
	}
}

func TestAdviceKeepsCommits(t *testing.T) {
	s := Job{Commits: Commits{Least: 1}, Tasks: []Task{{Vertex: "v", Steps: []string{"s"}, Costs: []Cost{{}}}}}
	s.Tasks[0].Splits, s.Tasks[0].Hang = &Splits{}, &Hang{}
	s.Rooms, s.Past.Waiters = []Room{{Limit: MemoryLimit}}, []Waiter{{Sources: []string{"s"}}}
	s.Troubles = []Trouble{{}}
	for kind := Kind(1); kind < endOfKinds; kind++ {
		text := s.Words(Finding{Kind: kind, Step: "s"}).Remedy
		hasBucket := kind == PendingUpload || kind == SlowUpload
		if !hasBucket && strings.Contains(text, "-interval") && !strings.Contains(text, "-latency") {
			t.Errorf("kind %d advises %q", kind, text)
		}
	}
}

func TestPaceNamesUrger(t *testing.T) {
	c := Commits{Least: 5 * time.Second, Urger: `source "hooks" (option Gather)`}
	const want = `at most every 5s, for -latency 20s; source "hooks" (option Gather) starts commits at its own pace`
	if got := c.Pace(20*time.Second, 0); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
