package history

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/dataflow/operator"
	historyv1 "github.com/flyball-stream/flyball/proto/history/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A Recorder records a job while this process leads it. It is started and stopped once, by one goroutine.
type Recorder struct {
	store *Store
	lead  Lead
	stop  context.CancelFunc
	work  sync.WaitGroup

	// One goroutine at a time uses these.
	began   int64
	end     int64 // of the latest sample
	latest  *point
	before  observation
	rollups [2]rollup
}

// Lead describes the time in which a process leads a job.
type Lead struct {
	// Status returns the status of the job. The recorder calls it once a second, and in Start and Stop.
	Status func() *nodev1.Status
	// IsResting reports whether the job has had nothing to do for a while. Status is called less often then.
	IsResting func() bool
	// Build identifies the executable.
	Build string
	// Run is the epoch, 0 for a program that runs alone.
	Run uint64
	// Restart is why the cluster resumes the job without a request of its user, if it does.
	Restart string
	// TakesOver says that the job is running, and that another node has led it so far.
	TakesOver bool
	// Others has the other nodes, which may know what ran before.
	Others map[string]Part
}

// NewRecorder returns a recorder that writes to a store, and adds it to the functions that a job calls.
func NewRecorder(s *Store, ev *actors.Events) *Recorder {
	r := &Recorder{store: s, rollups: [2]rollup{{stream: tens}, {stream: minutes}}}
	theirs := *ev
	ev.Restored = func(id uint64, taken time.Time) {
		r.record(&nodev1.JobEvent{
			Kind: nodev1.JobEvent_KIND_RESTORED, Checkpoint: id, Summary: fmt.Sprintf(
				"resuming from checkpoint %d, taken %s before", id, report.Duration(s.clock.Wall().Sub(taken))),
		})
		if theirs.Restored != nil {
			theirs.Restored(id, taken)
		}
	}
	ev.Restarting = func(attempt int, after time.Duration, err error) {
		r.record(failure("an attempt", err))
		if theirs.Restarting != nil {
			theirs.Restarting(attempt, after, err)
		}
	}
	ev.CheckpointRun = func(run stats.CheckpointRun) {
		r.recordCheckpoint(run)
		if theirs.CheckpointRun != nil {
			theirs.CheckpointRun(run)
		}
	}
	return r
}

func (r *Recorder) record(e *nodev1.JobEvent) {
	e.Run = r.lead.Run
	r.store.Record(e)
}

func (r *Recorder) recordCheckpoint(run stats.CheckpointRun) {
	r.store.add(checkpoints, record{time: run.Started.UnixNano(), data: marshal(encodeRun(run, r.store.Node))})
	switch {
	case !run.Durable:
		e := failure(fmt.Sprintf("checkpoint %d", run.ID), run.Err)
		e.Kind, e.Checkpoint = nodev1.JobEvent_KIND_CHECKPOINT_FAILED, run.ID
		r.record(e)
	case run.Savepoint:
		r.record(&nodev1.JobEvent{
			Kind: nodev1.JobEvent_KIND_SAVEPOINT, Checkpoint: run.ID, Summary: fmt.Sprintf("savepoint %d", run.ID),
		})
	}
}

// Start begins to sample. Call it before the job runs.
func (r *Recorder) Start(l Lead) {
	r.lead, r.began = l, r.store.clock.Wall().UnixNano()
	r.end = r.began
	r.store.leads.Add(1)

	started := &nodev1.JobEvent{Kind: nodev1.JobEvent_KIND_STARTED, Summary: "the program has started"}
	switch node := r.store.Node; {
	case l.TakesOver:
		started.Summary = fmt.Sprintf("node %s has taken the running job over", node)
	case node != "":
		started.Summary = fmt.Sprintf("node %s leads the job", node)
	}
	r.record(started)
	if l.Restart != "" {
		r.record(&nodev1.JobEvent{
			Kind: nodev1.JobEvent_KIND_RESTARTED, Summary: "the cluster has restarted the job", Detail: l.Restart,
		})
	}
	r.guard(func() { r.look() })

	var ctx context.Context
	ctx, r.stop = context.WithCancel(context.Background())
	plan := r.before.status.GetPlan()
	r.work.Go(func() { r.compareWithPast(ctx, plan) })
	r.work.Go(func() { r.guard(func() { r.keepSampling(ctx) }) })
}

// guard keeps a fault of the history from ending the job's process.
func (r *Recorder) guard(f func()) {
	if err := operator.Call(func() error { f(); return nil }); err != nil {
		r.store.Log.Error("the job is no longer sampled for its history; please report this bug", "err", err)
	}
}

// compareWithPast records that another program runs than before, and that a lost process has been replaced.
func (r *Recorder) compareWithPast(ctx context.Context, plan *nodev1.Plan) {
	if r.lead.Restart == "" && r.store.Node == "" {
		a, err := r.store.ListEvents(ctx, &nodev1.ListEventsRequest{
			To: timestamp(r.began), Limit: 1,
			Kinds: []nodev1.JobEvent_Kind{nodev1.JobEvent_KIND_ENDED, nodev1.JobEvent_KIND_LOST},
		})
		if err == nil && len(a.Events) > 0 && a.Events[0].Kind == nodev1.JobEvent_KIND_LOST {
			pause := time.Duration(r.began - nanos(a.Events[0].Time, 0))
			r.record(&nodev1.JobEvent{
				Kind:    nodev1.JobEvent_KIND_RESTARTED,
				Summary: fmt.Sprintf("a new process runs the job, %s after the loss", report.Duration(pause)),
			})
		}
	}

	whole := Whole{Own: r.store, Others: r.lead.Others}
	before, _, err := whole.readMoment(ctx, &nodev1.ReadMomentRequest{At: timestamp(r.began - 1)})
	if err != nil || plan == nil {
		return
	}
	if text := describeBuild(before, r.lead.Build, plan); text != "" {
		r.record(&nodev1.JobEvent{Kind: nodev1.JobEvent_KIND_BUILD, Summary: text})
	}
	if text := describeRescale(before.Plan, plan); text != "" && len(before.Plan.Steps) == len(plan.Steps) {
		r.record(&nodev1.JobEvent{Kind: nodev1.JobEvent_KIND_RESCALED, Summary: text})
	}
}

func (r *Recorder) keepSampling(ctx context.Context) {
	for {
		now := r.store.clock.Wall()
		env.Wait(ctx, now.Truncate(time.Second).Add(time.Second).Sub(now))
		if ctx.Err() != nil {
			return
		}
		switch at := nextPeriod(r.end, r.store.clock.Wall()); {
		case at.isEmpty():
		case r.mayRepeat(at):
			r.before.repeated += time.Duration(at.length())
			r.repeatSample(at)
		default:
			r.takeSample(at)
		}
	}
}

// maxRepeated is for how long the sample of a job that rests is repeated. A new one costs more than such a job.
const maxRepeated = 4 * time.Second

// mayRepeat reports whether the latest sample can stand for the period that follows it.
func (r *Recorder) mayRepeat(at period) bool {
	return r.latest != nil && at.from == r.end && r.before.repeated+time.Duration(at.length()) <= maxRepeated &&
		r.before.overview.Verdict == nodev1.Verdict_VERDICT_KEEPS_UP && !r.latest.hasTraffic() && r.lead.IsResting()
}

func (r *Recorder) repeatSample(at period) {
	p, s := *r.latest, r.latest.stretches[0]
	s.period = at
	p.stretches = []stretch{s}
	r.add(&p)
}

// settleTime is how long a new leader of a running job may wait for the counts of the other nodes.
const settleTime = 3 * time.Second

func (r *Recorder) takeSample(at period) {
	before := r.look()
	if r.lead.TakesOver && at.from-r.began < int64(settleTime) {
		before = observation{}
	}
	r.add(sample(at, before, r.before))
}

// look observes the job, and records what has changed. It returns the observation before.
func (r *Recorder) look() observation {
	before, m := r.before, r.lead.Status()
	r.before = observe(m)
	if before.status != nil {
		for _, e := range changes(before.status, m) {
			r.record(e)
		}
	}
	if before.status == nil || describeRescale(before.status.Plan, m.Plan) != "" {
		program := &historyv1.Program{Job: m.Job.GetName(), Flow: m.Job.GetFlow(), Build: r.lead.Build, Plan: m.Plan}
		r.store.add(programs, record{time: nanos(m.Time, 0), data: marshal(program)})
	}
	return before
}

func (r *Recorder) add(p *point) {
	r.latest, r.end = p, p.period().to
	for i := range r.rollups {
		r.store.add(r.rollups[i].stream, r.rollups[i].add(p)...)
	}
	r.store.add(seconds, p.record())
}

// Stop ends the recording. The outcome is one line for people, such as "stopped". The error is why the job has failed,
// if it has.
func (r *Recorder) Stop(outcome string, err error) {
	r.stop()
	r.work.Wait()
	r.guard(r.finishSampling)
	if err != nil {
		r.record(failure("the job", err))
	}
	r.record(&nodev1.JobEvent{Kind: nodev1.JobEvent_KIND_ENDED, Summary: outcome})
	r.store.leads.Add(-1)
}

// finishSampling extends the latest sample to now, because a job that has ended has no rates.
func (r *Recorder) finishSampling() {
	switch rest := (period{r.end, r.store.clock.Wall().UnixNano()}); {
	case rest.isEmpty() || rest.length() > int64(maxPause):
		r.look()
	case r.latest == nil:
		r.takeSample(rest)
	default:
		r.look()
		r.repeatSample(rest)
	}
	for i := range r.rollups {
		r.store.add(r.rollups[i].stream, r.rollups[i].flush()...)
	}
}
