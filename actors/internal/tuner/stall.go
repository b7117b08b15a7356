package tuner

import (
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/governor/estimate"
	"github.com/flyball-stream/flyball/governor/tune"
)

// stalls notices that a job waits for something else than its settings: a quorum, a bucket, a service, or a process
// that is paused. Samples of such a time would condemn a trial, or call for more tasks. It is pure.
type stalls struct {
	checkpoints, gaps estimate.Usual

	records int64         // that all tasks have received
	work    time.Duration // that they have worked, or waited for each other
	gap     time.Duration // since a task has last received a record, or all have been idle
}

// observe reports whether a sample is part of a stall. Slack is a time without records that the settings explain.
func (x *stalls) observe(s *tune.Sample, job *stats.Job, slack time.Duration) (isStall bool) {
	var records int64
	var work time.Duration
	for i := range job.Tasks {
		t := &job.Tasks[i]
		records, work = records+t.RecordsIn, work+t.Busy+t.Blocked
	}
	isStuck := records == x.records && work-x.work > s.Period/2
	x.records, x.work, x.gap = records, work, x.gap+s.Period

	isStall = x.gap-slack > x.gaps.Limit()
	if !isStuck {
		if x.gap > s.Period || isStall { // a slow step has many samples between its gaps
			x.gaps.Observe(x.gap - slack)
		}
		x.gap = 0
	}
	if c := &job.Checkpoints; s.Checkpointed {
		_, isLong := x.checkpoints.Observe(c.Last.Disk.Took + c.Commit.Took)
		isStall = isStall || isLong
	}
	return isStall
}
