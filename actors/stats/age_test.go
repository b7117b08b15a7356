package stats

import (
	"slices"
	"testing"
	"time"
)

// TestAging plays five minutes of an age in seconds, for a source's lag and for uncommitted output. A negative one
// stands for a process that is paused.
func TestAging(t *testing.T) {
	for name, c := range map[string]struct {
		age     func(second int) int
		isStale bool
	}{
		"stuck":       {func(i int) int { return i }, true},
		"losing":      {func(i int) int { return i/3 + i%2 }, true},
		"steady":      {func(i int) int { return 40 + i%3 }, false},
		"catching up": {func(i int) int { return 1000 - i }, false},
		"intervals":   {func(i int) int { return i % 12 }, false},
		"paused": {func(i int) int {
			if 100 < i && i < 175 {
				return -1
			}
			return map[int]int{175: 75, 176: 76}[i]
		}, false},
	} {
		for _, kind := range []Kind{GrowingLag, AgingOutput} {
			var past Tracker
			var isStale, wasStale bool
			for i := range 300 {
				if c.age(i) < 0 {
					continue
				}
				s := flowStats(func(s *Job) { readOnly(s, 0) })
				s.Checkpoints.Interval = 10 * time.Second
				if kind == GrowingLag {
					s.Gauges = map[CounterKey]float64{{"in", LagSeconds}: float64(c.age(i))}
				} else {
					s.Tasks[3].Uncommitted = time.Duration(c.age(i)) * time.Second
				}
				past.Observe(time.Unix(int64(i), 0), &s)
				j := s.Judge(Record{})
				isStale = j.Verdict == VerdictBehind &&
					slices.ContainsFunc(j.Findings, func(f Finding) bool { return f.Kind == kind })
				wasStale = wasStale || isStale
			}
			if isStale != c.isStale || wasStale != c.isStale {
				t.Errorf("%s, kind %d: stale at the end: %t, at some time: %t", name, kind, isStale, wasStale)
			}
		}
	}
}

func TestResultAgeWhileHeldBack(t *testing.T) {
	var past Tracker
	for i, c := range []struct {
		phase Phase
		holds []Hold
		want  time.Duration // negative for unknown
	}{
		{Running, []Hold{{}}, -1},
		{Running, nil, 0},
		{Running, []Hold{{BadRows: 1}}, time.Second},
		{Restarting, nil, 2 * time.Second},
		{Running, nil, 0},
		{StandingBy, nil, -1},
	} {
		s := Job{Phase: c.phase, Holds: c.holds, Tasks: []Task{{Opened: true}}, Checkpoints: Checkpoints{Completed: 1}}
		past.Observe(time.Unix(int64(i), 0), &s)
		if age, known := s.ResultAge(); known != (c.want >= 0) || known && age != c.want {
			t.Errorf("%d: got %v, %t; want %v", i, age, known, c.want)
		}
	}
}

func TestScarceCPUsAreNoSlowDisk(t *testing.T) {
	for _, c := range []struct {
		machine  float64
		took     time.Duration
		isBlamed bool
	}{{0.2, time.Second, true}, {1, time.Second, false}, {1, 8 * time.Second, true}} {
		s := flowStats(func(s *Job) { readOnly(s, 0) })
		s.Process = Process{Machine: c.machine}
		s.Checkpoints = Checkpoints{
			Interval: time.Second, Last: Checkpoint{ID: 1, Duration: c.took, Disk: PartTime{Took: c.took}},
		}
		if got := s.Judge(Record{}).Findings; (len(got) > 0) != c.isBlamed {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestStuckCommitBetweenCheckpoints(t *testing.T) {
	s := flowStats(func(s *Job) { readOnly(s, 0) })
	s.Commits.Durable = 9
	s.Checkpoints = Checkpoints{
		Interval: time.Second, Last: Checkpoint{ID: 4}, InProgress: 9, Pending: time.Minute, Missing: []int{3},
	}
	if got := s.Judge(Record{}).Findings; len(got) != 1 || got[0].Kind != PendingCommit {
		t.Errorf("got %+v, want a sink as the cause", got)
	}
}
