package task

import (
	"time"

	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/governor/workload"
)

const (
	// roundPeriods is the number of control periods in a round of the estimates.
	roundPeriods = 5
	// statsRounds is the number of rounds from one renewal of the stats for people to the next.
	statsRounds = 4
)

// Round returns the time from one estimate of a task's workload to the next.
func (s *Settings) Round() time.Duration { return roundPeriods * s.ControlPeriod }

// An estimator feeds the [workload.Tracker] of a task with keys, and publishes its estimates in the task's meter.
type estimator struct {
	tracker    *workload.Tracker // nil if the task has no keys
	assignment *plan.Assignment  // for which the tracker counts
	published  meter.Workload
	began      int64 // the current round, monotonic
	worked     int64 // nanoseconds of work before it
}

// countKeys counts the records of a batch that the task is about to process.
func (t *Task) countKeys(b operator.Batch) {
	t.followAssignment()
	if keyed, ok := b.(workload.Batch); ok && t.estimator.tracker != nil {
		t.estimator.tracker.Count(keyed)
	}
}

// followAssignment resets the counts if the task has another assignment. It does so even if the task keeps its key
// groups, because loads are comparable only if they were measured at the same rate of the sources.
func (t *Task) followAssignment() {
	e := &t.estimator
	if e.assignment == t.assignment {
		return
	}
	e.assignment = t.assignment
	members := &t.assignment.Vertices[t.Vertex.ID]
	if members.Owners == nil {
		return
	}

	if e.tracker == nil {
		groups := uint64(t.env.KeyGroups)
		groupOf := func(hash uint64) int { return state.GroupOf(hash, groups) }
		e.tracker = workload.NewTracker(TilesOf(t.env.Plan, t.Vertex), groupOf)
	}
	e.tracker.SetGroups(t.groups)
	e.tracker.SetTasks(len(members.Tasks))
	e.began = t.env.Clock.Mono()
	e.worked = t.workTime(e.began)

	e.published.Estimate, e.published.Owners = nil, t.assignment.OwnersHash()
	e.published.Index = members.Index(t.ID.Number)
	t.Meter.Workload.Store(new(e.published))
}

// TilesOf returns the grid of a vertex, which is zero without a spatial step.
func TilesOf(p *plan.Plan, v *plan.Vertex) workload.Grid {
	if g := p.GridOf(v); g != nil {
		return workload.Grid{Columns: g.Columns, Rows: g.Rows}
	}
	return workload.Grid{}
}

// workTime returns the nanoseconds in which the task has worked, without waits and without checkpoints.
func (t *Task) workTime(now int64) int64 {
	m := t.Meter
	return m.Busy.Read(now) - m.Blocked.Read(now) - m.Awaiting.Read(now) - m.Capture.Load() - m.Encode.Load()
}

// estimateWorkload ends the current round if its time is over. The task calls it between two messages, so the records
// and the time of a round belong together.
func (t *Task) estimateWorkload() {
	if !t.isRunning() {
		return
	}
	t.followAssignment()
	e, now := &t.estimator, t.env.Clock.Mono()
	length := time.Duration(now - e.began)
	if e.tracker == nil || length < t.env.Round()-t.env.ControlPeriod/2 {
		return
	}

	for _, s := range t.chain.stages {
		if census, ok := s.op.(operator.Census); ok {
			census.CountTiles(e.tracker.Hold)
		}
	}
	e.began = now
	busy := time.Duration(update(&e.worked, t.workTime(now)))
	estimate := e.tracker.EndRound(workload.Round{Length: length, Busy: busy, State: t.withoutDisk})

	e.published.Estimate, e.published.At = estimate, now
	if estimate.Rounds%statsRounds == 1 {
		e.published.Stats = stats.NewWorkload(estimate)
	}
	t.Meter.Workload.Store(new(e.published))
}
