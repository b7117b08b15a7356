package node

import (
	"context"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/member"
	"github.com/flyball-stream/flyball/cluster/internal/status"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor/workload"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// measurement is the progress of an epoch at one moment.
type measurement struct {
	stats    stats.Job
	progress []string  // for people
	opened   time.Time // when all sources and sinks were open, zero before
	figures  *nodev1.Figures
}

// measure measures the progress of the epoch. The rate is that since the measurement before.
func (e *epoch) measure() measurement {
	s, now := e.flow.Stats(), e.job.node.clock.Wall()
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.opened.IsZero() && allOpen(&s, e.flow.Plan()) {
		e.opened = now
	}
	m := measurement{stats: s, opened: e.opened, progress: e.pace.Observe(s, now)}
	m.figures = status.AddFigures(e.earlier, &s)
	m.figures.RecordsReadPerSecond = e.pace.Rate()
	if c := m.figures.Checkpoint; c != nil && c.Id == e.latest.id {
		c.Bytes = e.latest.bytes
	}
	e.trend.Add(s, now)
	return m
}

// status returns the status of the job, with its trend if that is asked for.
func (e *epoch) status(trend bool) *nodev1.Status {
	now := e.measure()
	m := status.New(e.withProgress(e.record(), now), &now.stats, e.flow.Plan(), e.flow.Bound(), e.job.node.clock.Wall())
	for _, u := range e.job.node.Uses() {
		m.NodeMemoryBound += u.Bound.Allowed(u.State)
	}
	if trend {
		e.mu.Lock()
		defer e.mu.Unlock()
		m.Trend = e.trend.Samples()
	}
	return m
}

// allOpen reports whether every task of a plan has restored its state and opened its source or sinks. Hosts report
// their tasks one after the other.
func allOpen(s *stats.Job, p *plan.Plan) bool {
	tasks := 0
	for _, v := range p.Vertices {
		tasks += v.Parallelism
	}
	return len(s.Tasks) >= tasks && s.Total().Opened
}

// figuresAt returns the stats of the job at a checkpoint that is about to be complete. The cluster stores them with
// the log entry, and the next epoch goes on from them.
func (j *job) figuresAt(checkpoint uint64) *nodev1.Figures {
	e := j.ledEpoch()
	if e == nil {
		return nil
	}
	m := e.measure()
	m.figures.RecordsReadPerSecond = 0
	if m.figures.Checkpoint.GetId() < checkpoint {
		m.figures.Checkpoints++
		m.figures.Checkpoint = &nodev1.Checkpoint{
			Id: checkpoint, Completed: timestamppb.New(j.node.clock.Wall()),
			DurationNanos: int64(m.stats.Checkpoints.Pending),
		}
	}
	return m.figures
}

// watchPeriod is the time between two measurements for the page and for the size of checkpoints.
const watchPeriod = time.Second

// restingPeriods is the number of these periods between two measurements of a job that rests.
const restingPeriods = 5

// watch measures the epoch until ctx ends.
func (e *epoch) watch(ctx context.Context) {
	for periods := 0; ctx.Err() == nil; env.WaitRound(ctx, watchPeriod) {
		if periods++; periods%restingPeriods != 0 && e.flow.IsResting() {
			continue
		}
		m := e.measure()
		if id := m.stats.Checkpoints.Last.ID; id > 0 && id != e.latest.id {
			e.measureCheckpoint(id)
		}
	}
}

// checkpointSize is the size of a checkpoint: the bytes that a restore reads.
type checkpointSize struct {
	id, bytes uint64
}

// measureCheckpoint finds the size of a checkpoint. It gives up if the disk does not respond.
func (e *epoch) measureCheckpoint(id uint64) {
	size := make(chan uint64, 1)
	err, ended := env.Within(watchPeriod, func() error {
		m, err := e.flow.Store().Load(id)
		if err == nil {
			size <- m.RestoredBytes()
		}
		return err
	})
	if err != nil || !ended {
		return // the checkpoint may have been deleted
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.latest = checkpointSize{id, <-size}
}

// summaryPeriod is the time between two updates of the node's summary. It is half a round of the estimates.
const summaryPeriod = 250 * time.Millisecond

// keepReportingWorkload keeps the node's summary up to date until the node closes.
func (n *Node) keepReportingWorkload() {
	for ; n.ctx.Err() == nil; env.Wait(n.ctx, summaryPeriod) {
		n.reportWorkload()
	}
}

// reportWorkload tells the other nodes the loads of the tasks that this node runs for jobs that they lead. If the
// summaries of all jobs do not fit into gossip, the leaders of the last ones ask for theirs.
func (n *Node) reportWorkload() {
	byName := map[string]workload.Summary{}
	for _, j := range n.allJobs() {
		if s, ok := j.summary(); ok {
			byName[j.currentRecord().Name] = s
		}
	}
	var summaries []workload.Summary
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		summaries = append(summaries, byName[name])
	}
	n.members.SetSummary(workload.Pack(summaries, member.MaxSummary))
}

// summary returns the loads of the job's tasks on this node. It reports false if the leader has no use for them.
func (j *job) summary() (workload.Summary, bool) {
	j.mu.Lock()
	h := j.host
	j.mu.Unlock()
	if h == nil || !h.IsBalanced {
		return workload.Summary{}, false
	}
	return h.Summary()
}
