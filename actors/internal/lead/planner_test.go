package lead

import (
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/governor"
)

// TestRestoreIsMeasuredWhenAllTasksAreOpen restores 100 MB in a task that opens after a second and 300 MB in one that
// takes four, and then waits for its sink. The next restart is expected to take four seconds.
func TestRestoreIsMeasuredWhenAllTasksAreOpen(t *testing.T) {
	tasks := make([]message.TaskReport, 2)
	var p planner
	for second := 1; second <= 50; second++ {
		for i, opens := range []int{1, 44} {
			if second == opens {
				tasks[i].Opened = true
				tasks[i].Governed = stats.Governed{State: []int64{100e6, 300e6}[i]}
			}
		}
		r := message.Report{Tasks: tasks, RestoreTime: time.Duration(min(second, 4)) * time.Second}
		p.recordRestore(loadOf(map[int]message.Report{0: r}), len(tasks))
	}

	got := p.observe(0, load{state: 400e6})
	if want := (governor.JobObservation{Restart: 4*time.Second + restartFixed}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// TestWaitsAreNoCosts has a job with a backlog, and a requested interval of a second.
func TestWaitsAreNoCosts(t *testing.T) {
	const s, quick = time.Second, 100 * time.Millisecond
	type checkpoint struct{ took, waited, want time.Duration }
	for name, all := range map[string][]checkpoint{
		"a quorum, again and again": {{quick, 0, s}, {40 * s, 40 * s, s}, {40 * s, 40 * s, s}, {quick, 0, s}},
		"a pause":                   {{quick, 0, s}, {40 * s, 0, s}, {quick, 0, s}},
		"a pause at the first":      {{40 * s, 0, s}, {quick, 0, s}},
		"work at the first":         {{3 * s, 0, 6 * s}, {quick, 0, s}},
		"work":                      {{quick, 0, s}, {5 * s, 0, s}, {5 * s, 0, 10 * s}, {8 * s, 2 * s, 12 * s}},
		"a pause during work":       {{s, 0, 2 * s}, {40 * s, 0, 2 * s}, {s, 0, 2 * s}},
	} {
		p := planner{schedule: governor.NewSchedule(governor.ScheduleConfig{Fixed: s})}
		for i, c := range all {
			p.recordCheckpoint(c.took, c.waited)
			if got, _ := p.decide(time.Unix(1, 0), time.Minute, load{behind: true}); got.Interval != c.want {
				t.Errorf("%s: interval %v after checkpoint %d, want %v", name, got.Interval, i, c.want)
			}
		}
	}
}

func TestStallIsNoConflictWithRecovery(t *testing.T) {
	p := planner{schedule: governor.NewSchedule(governor.ScheduleConfig{Recovery: 20 * time.Second})}
	var before governor.Proposal
	for i, took := range []time.Duration{time.Second, time.Minute} {
		p.recordCheckpoint(took, took/2)
		got, _ := p.decide(time.Unix(1, 0), time.Minute, load{behind: true, checkpointCost: time.Second})
		if i > 0 && got != before {
			t.Errorf("got %+v after a stall, and %+v before", got, before)
		}
		before = got
	}
}
