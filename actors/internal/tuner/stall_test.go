package tuner

import (
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/governor/tune"
)

func TestStalls(t *testing.T) {
	const s, period = time.Second, 100 * time.Millisecond
	// A phase has samples, of which the last has a record and a checkpoint.
	type phase struct {
		samples      int
		period, busy time.Duration
		checkpoint   time.Duration
		isStall      bool
	}
	steady := phase{samples: 1, period: period, busy: period, checkpoint: period}
	for name, phases := range map[string][]phase{
		"a service":        {steady, {100, period, period, 0, true}, steady},
		"a paused process": {steady, {1, 10 * s, 10 * s, 0, true}, steady},
		"a quorum":         {steady, {1, period, period, 40 * s, true}, steady},
		"no input":         {steady, {100, period, 0, 0, false}, steady},
		"a slow step":      {{50, period, period, 0, true}, steady, steady, steady, {50, period, period, 0, false}},
	} {
		var x stalls
		job := stats.Job{Tasks: make([]stats.Task, 1)}
		for i, p := range phases {
			isStall := false
			for left := p.samples - 1; left >= 0; left-- {
				job.Tasks[0].Busy += p.busy
				if left == 0 {
					job.Tasks[0].RecordsIn++
					job.Checkpoints.Last.Disk.Took = p.checkpoint
				}
				isStall = x.observe(&tune.Sample{Period: p.period, Checkpointed: left == 0}, &job, 0)
			}
			if isStall != p.isStall {
				t.Errorf("%s: phase %d is a stall: %v, want %v", name, i, isStall, p.isStall)
			}
		}
	}
}
