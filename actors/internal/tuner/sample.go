package tuner

import (
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/governor/tune"
)

// A sampler turns the stats of a job into samples for its tuner. It is pure.
type sampler struct {
	plan     *plan.Plan
	at       time.Time
	before   stats.Job
	vertices map[string]*vertexTimes // by name
	tasks    []times                 // in the order of the stats
}

// vertexTimes describe the tasks of a vertex in a sample.
type vertexTimes struct {
	tasks int
	busy  time.Duration
	times
	slowest, tail tails // of the tasks that have had records in this sample, and in the latest sample with any
}

// times are those for which records stay in a task, and are held for their channels.
type times struct{ stay, hold meanTime }

func (m *times) add(now, was *stats.Timing) {
	m.stay.sum += now.Stayed - was.Stayed
	m.stay.records += now.Records - was.Records
	m.hold.sum += now.Held - was.Held
	m.hold.records += now.Sent - was.Sent
}

// tails are the highest mean times of any task of a vertex.
type tails struct{ stay, hold time.Duration }

// p99 estimates the time for which the slowest records stay in a vertex. Tasks only sum their times up, but a task
// takes few batches in a control period whenever they are slow, and the records of a batch stay equally long. They are
// not held equally long: the first record of a batch waits for up to twice the mean, or half a linger time more.
func (t tails) p99(linger time.Duration) time.Duration {
	return t.stay + t.hold + min(t.hold, linger/2)
}

// A meanTime is the mean of some times for each record. It keeps its value while there are no records.
type meanTime struct {
	sum, records int64
	mean         time.Duration
}

func (m *meanTime) update() time.Duration {
	if m.records > 0 {
		*m = meanTime{mean: time.Duration(m.sum / m.records)}
	}
	return m.mean
}

// sample returns the sample of the time since the last call.
func (p *sampler) sample(now time.Time, o *Observation, linger time.Duration) tune.Sample {
	job := &o.Stats
	before, c := p.before, &job.Checkpoints
	s := tune.Sample{
		At: now, Period: now.Sub(p.at), Processors: cpusOf(job),
		Conflict: job.Schedule.Conflict != governor.NoConflict,
		Interval: c.Interval, Checkpointed: c.Completed > before.Checkpoints.Completed,
	}
	s.Checkpointing = s.Checkpointed || c.InProgress != 0
	if s.Checkpointed {
		s.Work = c.Last.Disk.Took + c.Commit.Took
	}

	// A move shifts the counts of tasks to others.
	isNew := job.Attempt != before.Attempt || len(job.Tasks) != len(before.Tasks) || p.vertices == nil
	p.plan, p.at, p.before = o.Plan, now, *job
	if isNew || job.Phase != stats.Running || len(job.Tasks) == 0 {
		p.vertices, p.tasks = map[string]*vertexTimes{}, make([]times, len(job.Tasks))
		return tune.Sample{At: now, Period: s.Period, Disturbed: true}
	}

	for i := range job.Tasks {
		p.addTask(&s, &job.Tasks[i], &before.Tasks[i], &p.tasks[i])
	}
	p.addVertices(&s, linger)
	return s
}

// addTask adds the work of a task since its earlier stats.
func (p *sampler) addTask(s *tune.Sample, t, was *stats.Task, own *times) {
	v := p.vertices[t.Vertex]
	if v == nil {
		v = &vertexTimes{}
		p.vertices[t.Vertex] = v
	}

	s.Tasks++
	s.Work += t.Busy - was.Busy
	s.Disturbed = s.Disturbed || !t.Opened
	s.Conflict = s.Conflict || t.Governed.Reason.Conflict == governor.MemoryBelowState
	if t.Source {
		s.Records += float64(t.RecordsIn - was.RecordsIn)
		s.Behind = s.Behind || isBehind(t)
	}

	v.tasks++
	v.busy += t.Busy - was.Busy
	v.add(&t.Timing, &was.Timing)
	own.add(&t.Timing, &was.Timing)
	if own.stay.records > 0 {
		v.slowest.stay = max(v.slowest.stay, own.stay.update())
	}
	if own.hold.records > 0 {
		v.slowest.hold = max(v.slowest.hold, own.hold.update())
	}
}

// isBehind reports whether input waits at a source: its readers deliver full batches, and it does not wait for them
// unless they are at work. If it hardly ever waits for them, single batches may be short.
func isBehind(t *stats.Task) bool {
	g := &t.Governed
	occupied := g.Busy + g.Blocked + g.Saving
	if t.Timing.FullBatches < 2 {
		return occupied > 0.9 && t.Timing.FullBatches+t.Timing.ShortBatches == 1
	}
	return occupied > 0.5 || t.Lately.Readers > 0.5 || g.Rate > 0 && t.Lately.Limited > 0.5
}

// addVertices sets the latencies of the slowest path, and the load.
func (p *sampler) addVertices(s *tune.Sample, linger time.Duration) {
	tailLeaves := make([]time.Duration, len(p.plan.Vertices))
	leaves := make([]time.Duration, len(p.plan.Vertices)) // the time after which a record leaves each vertex
	for _, vertex := range p.plan.Vertices {
		v := p.vertices[vertex.Name]
		if v == nil || v.tasks == 0 {
			s.Disturbed = true // its host has not reported yet
			continue
		}
		for _, e := range vertex.In {
			leaves[vertex.ID] = max(leaves[vertex.ID], leaves[e.From.ID])
			tailLeaves[vertex.ID] = max(tailLeaves[vertex.ID], tailLeaves[e.From.ID])
		}
		if v.stay.records > 0 {
			v.tail.stay = v.slowest.stay
		}
		if v.hold.records > 0 {
			v.tail.hold = v.slowest.hold
		}
		tailLeaves[vertex.ID] += v.tail.p99(linger)
		leaves[vertex.ID] += v.stay.update() + v.hold.update()
		s.Latency, s.P99 = max(s.Latency, leaves[vertex.ID]), max(s.P99, tailLeaves[vertex.ID])

		if followsParallelism(p.plan, vertex) && s.Period > 0 {
			s.Load = max(s.Load, float64(v.busy)/float64(s.Period)/float64(v.tasks))
		}
		v.tasks, v.busy, v.slowest = 0, 0, tails{}
	}
}

// committedLatency returns [tune.Sample.Committed] for a mean latency. Batch is the length of a micro-batch, or 0.
func committedLatency(o *Observation, latency, batch time.Duration) time.Duration {
	switch c, between := &o.Stats.Checkpoints, &o.Stats.Commits; {
	case !slices.ContainsFunc(o.Plan.Graph.Steps, (*plan.Step).AwaitsCommit):
		return 0
	case between.Least > 0 && between.Obstacle == "":
		return latency + min(between.Gap, c.Interval)/2 + between.Duration
	case c.Interval <= 0:
		return latency
	default: // the latency includes the wait for the end of a micro-batch
		return latency + max(0, c.Interval-batch)/2 + c.Last.Duration + c.Commit.Took
	}
}

// followsParallelism reports whether a vertex has the parallelism of the job.
func followsParallelism(p *plan.Plan, v *plan.Vertex) bool {
	return p.Graph.Steps[v.Steps[0]].Parallelism == 0
}

// cpusOf returns the CPUs that the processes of a job have used lately.
func cpusOf(job *stats.Job) (sum float64) {
	if len(job.Processes) == 0 {
		return job.Process.Used
	}
	for _, p := range job.Processes {
		sum += p.Used
	}
	return sum
}
