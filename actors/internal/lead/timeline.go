package lead

import (
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/stats"
)

// A timeline has what the Leader notes about the checkpoint under way for [Config.Ran]. No decision depends on it.
type timeline struct {
	last       message.TaskID  // the task that has acknowledged last
	align      time.Duration   // until the barriers had reached that task
	decliner   *message.TaskID // the task that could not make its part durable, if any
	sizes      map[string]int64
	durable    stats.Checkpoint // ID 0 until the checkpoint is durable
	isReported bool
}

func (l *Leader) noteDeclined(m message.Declined) {
	if p := l.pending; p != nil && p.Checkpoint == m.Checkpoint {
		p.timeline.decliner = &m.Task
	}
}

func (l *Leader) noteSizes(p *checkpoint) {
	if l.cfg.Ran == nil {
		return
	}
	sizes := map[string]int64{}
	for ref := range p.manifest.Refs() {
		sizes[ref.Step] += int64(ref.Bytes)
	}
	p.timeline.sizes = sizes
}

// reportCourse reports that the checkpoint under way is over, unless there is none or that has been reported.
func (l *Leader) reportCourse(err error) { l.reportCourseOf(l.pending, err) }

func (l *Leader) reportCourseOf(p *checkpoint, err error) {
	if l.cfg.Ran == nil || p == nil || p.timeline.isReported {
		return
	}
	p.timeline.isReported = true
	r := stats.CheckpointRun{ID: p.Checkpoint, Started: p.started, Savepoint: p.Savepoint != nil, Err: err}
	took := l.cfg.Clock.Wall().Sub(p.started)
	if p.timeline.durable.ID == 0 {
		l.describeFailed(p, &r, took)
	} else {
		l.describeDurable(p, &r, took)
	}
	l.cfg.Ran(r)
}

func (l *Leader) describeDurable(p *checkpoint, r *stats.CheckpointRun, took time.Duration) {
	c := &p.timeline
	r.Durable, r.Bytes, r.Entries, r.Sizes = true, c.durable.Bytes, c.durable.Entries, c.sizes
	r.Align, r.Persist, r.Commit = c.align, c.durable.Duration-c.align, took-c.durable.Duration
	if l.coordinator.stage == idle { // all sinks have committed, whatever ends the attempt now
		r.Err = nil
	}
	switch longest := max(r.Align, r.Persist, r.Commit); {
	case longest == r.Commit && l.slowestCommit.Took > 0:
		r.Phase, r.Slowest = "commit", l.slowestCommit
	case r.Align > r.Persist:
		r.Phase, r.Slowest = "align", l.partOf(c.last, r.Align)
	default:
		r.Phase, r.Slowest = "persist", c.durable.Disk
	}
}

// describeFailed blames the task that has declined, or else the first one without a part, or else the manifest. The
// time of a task that has not answered counts as alignment, because the Leader does not know how far it is.
func (l *Leader) describeFailed(p *checkpoint, r *stats.CheckpointRun, took time.Duration) {
	missing := slices.IndexFunc(l.tasks, func(t message.TaskID) bool { return !p.hasPart(t) })
	r.Align, r.Persist, r.Phase = p.timeline.align, took-p.timeline.align, "persist"
	switch {
	case p.timeline.decliner != nil:
		r.Slowest = l.partOf(*p.timeline.decliner, r.Persist)
	case missing >= 0:
		r.Align, r.Persist, r.Phase, r.Slowest = took, 0, "align", l.partOf(l.tasks[missing], took)
	default:
		r.Slowest.Took = r.Persist
	}
}

func (l *Leader) partOf(t message.TaskID, took time.Duration) stats.PartTime {
	return stats.PartTime{Took: took, Vertex: l.cfg.Plan.Vertices[t.Vertex].Name, Subtask: t.Subtask}
}
