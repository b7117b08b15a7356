package tuner

import (
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

func TestIsBehind(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name        string
		full, short int64   // batches in a row
		blocked     float64 // share of the time
		want        bool
	}{
		{"full batches that wait for credit", 5, 0, 0.7, true},
		{"a burst at an idle source", 5, 0, 0.1, false},
		{"the short last batch of a file", 0, 1, 0.95, true},
		{"the first batch of the next file", 1, 0, 0.95, true},
		{"one short batch at a source that waits for input", 0, 1, 0.7, false},
		{"only short batches", 0, 2, 0.95, false},
		{"no batch yet", 0, 0, 0.95, false},
	} {
		var task stats.Task
		task.Timing.FullBatches, task.Timing.ShortBatches, task.Governed.Blocked = c.full, c.short, c.blocked
		if got := isBehind(&task); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

type sink struct {
	operator.Sink
	delivery operator.Delivery
}

func (s sink) Delivery() operator.Delivery { return s.delivery }

func TestCommittedLatency(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	transactional := &plan.Step{Sink: sink{delivery: operator.Transactional}}
	for _, c := range []struct {
		name                  string
		step                  *plan.Step
		between               bool
		interval, batch, want time.Duration
	}{
		{"idempotent sink", &plan.Step{Sink: sink{delivery: operator.Idempotent}}, false, 2000 * ms, 0, 0},
		{"transactional sink", transactional, false, 2000 * ms, 0, 1123 * ms},
		{"served table", &plan.Step{Served: struct{ operator.RowText }{}}, false, 2000 * ms, 0, 1123 * ms},
		{"commits between checkpoints", transactional, true, 2000 * ms, 0, 127 * ms},
		{"no checkpoints", transactional, false, 0, 0, 100 * ms},
		{"a checkpoint in each micro-batch", transactional, false, 150 * ms, 150 * ms, 123 * ms},
	} {
		o := Observation{Plan: &plan.Plan{Graph: &plan.Graph{Steps: []*plan.Step{{}, c.step}}}}
		o.Stats.Checkpoints = stats.Checkpoints{
			Interval: c.interval, Last: stats.Checkpoint{Duration: 20 * ms}, Commit: stats.PartTime{Took: 3 * ms},
		}
		if c.between {
			o.Stats.Commits = stats.Commits{Least: 5 * ms, Gap: 50 * ms, Duration: 2 * ms}
		}
		if got := committedLatency(&o, 100*ms, c.batch); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}
