package actors

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/internal/lead"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
)

// jobStats has the stats of a job over all its attempts. It is the [lead.Observer] of the leader.
type jobStats struct {
	events    Events
	hasBucket bool

	mu  sync.Mutex
	job stats.Job // without the stats that Snapshot adds
	// running says that an attempt is running. Reports that arrive later are outdated.
	running  bool
	reports  map[int]message.Report // the latest of the running attempt, by host
	starting message.Report         // of the connectors while they hold up the start of an attempt
	plan     *plan.Plan             // of the latest attempt
	// earlier and counters have the counts of earlier attempts, and of hosts that have left.
	earlier  []stats.Task
	counters map[stats.CounterKey]int64

	past stats.Tracker

	own    int          // index of the job's own host
	left   map[int]bool // indexes of the hosts that have left the running attempt
	halted map[int]bool // indexes of the hosts whose report is their last one

	isReleasing  bool      // sinks commit results that were held back
	hasProgress  bool      // of a checkpoint since the last call of takeProgress
	lastFailure  string    // error of the latest failed attempt; a wait overwrites it in job.Failure
	published    time.Time // when a step has last made progress with the results of a load
	pendingSince time.Time // start of the checkpoint under way
	scattered    string    // the savepoints that would not survive the loss of another disk, as text; "" for none
}

func newJobStats(flow string, ev Events) *jobStats {
	return &jobStats{
		events: ev, job: stats.Job{Flow: flow, Phase: stats.Starting},
		reports: map[int]message.Report{}, counters: map[stats.CounterKey]int64{}, halted: map[int]bool{},
	}
}

// setStarting reports that an attempt starts. It replaces the reason of a wait with the latest failure, if any.
func (j *jobStats) setStarting() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.job.Phase, j.job.Failure = stats.Starting, j.lastFailure
}

func (j *jobStats) setEnded() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.job.Phase = stats.Ended
}

func (j *jobStats) hasEnded() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.job.Phase == stats.Ended
}

// setWaiting reports why the next attempt has not started.
func (j *jobStats) setWaiting(text string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.job.Phase, j.job.Failure = stats.Waiting, text
}

// setConnectors reports the waits and troubles of connectors while no task runs.
func (j *jobStats) setConnectors(r message.Report) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.starting = r
}

// setRestarting reports that an attempt has failed, and that another one follows.
func (j *jobStats) setRestarting(attempt int, wait time.Duration, err error) {
	j.mu.Lock()
	j.lastFailure = err.Error()
	j.job.Phase, j.job.Failure = stats.Restarting, j.lastFailure
	j.job.LastFailure = message.FailureOf(err)
	j.job.Recovering = true
	j.job.Restarted = attempt - 1 - j.job.Fills
	j.job.Trouble = stats.HadToRestart + j.lastFailure
	j.mu.Unlock()
	if j.events.Restarting != nil {
		j.events.Restarting(attempt, wait, err)
	}
}

func (j *jobStats) startAttempt(number int, p *plan.Plan, isFilling bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.job.Attempt, j.job.Phase, j.running = number, stats.Running, true
	j.plan, j.earlier = p, forPlan(p, j.earlier)
	j.job.Filling = isFilling
	j.job.Commits.Oldest = time.Time{} // the sinks have recovered, and the rest is made again
	j.past.SetGraph(p.Graph)
}

// Reported records the stats of a host.
func (j *jobStats) Reported(r message.Report) { j.record(r, false) }

// record records the stats of a host. After its last ones the leader may still pass on older ones, which do not
// count.
func (j *jobStats) record(r message.Report, isLast bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	isCurrent := j.running && r.Attempt == j.job.Attempt && !j.left[r.Host]
	if isCurrent && !j.halted[r.Host] { // also without tasks: the host may have a sink that commits
		j.reports[r.Host], j.halted[r.Host] = j.keepWorkloads(r), isLast
		j.job.Declare(r.LeftOut)
	}
}

// endAttempt adds the counts of the attempt to the sums of the earlier ones.
func (j *jobStats) endAttempt(o lead.Outcome) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if o.IsFilled {
		j.job.Fills++
	}
	table, counters := j.sums()
	for i := range table.tasks {
		t := &table.tasks[i]
		t.Queued, t.CreditsHeld, t.Workload = 0, t.Credits, nil
		t.Lately, t.Governed, t.PendingCall = stats.Lately{}, stats.Governed{}, stats.PendingCall{}
		t.Received, t.Due, t.Splits, t.Hang = nil, nil, nil, nil
		t.Held, t.Uncommitted = nil, 0
	}
	j.earlier, j.counters = table.tasks, counters
	clear(j.reports)
	clear(j.halted)
	j.running, j.own, j.left = false, 0, nil
}

// addCounters adds the counters of an attempt that has had no tasks.
func (j *jobStats) addCounters(r message.Report) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.job.Declare(r.LeftOut)
	for k, n := range r.Counters {
		j.counters[k] += n
	}
}

// Pending implements [lead.Observer], as do the following methods.
func (j *jobStats) Pending(checkpoint uint64, started time.Time, missing []message.TaskID) {
	j.mu.Lock()
	defer j.mu.Unlock()
	c := &j.job.Checkpoints
	c.InProgress, j.pendingSince = checkpoint, started
	c.Missing = c.Missing[:0]
	for _, t := range missing {
		c.Missing = append(c.Missing, t.Number)
	}
}

// Durable implements [lead.Observer].
func (j *jobStats) Durable(c stats.Checkpoint) {
	j.mu.Lock()
	j.job.Checkpoints.Completed++
	j.job.Checkpoints.Failure, j.job.Trouble = "", ""
	j.job.Recovering = false
	j.job.Checkpoints.Last, j.hasProgress = c, j.hasProgress || c.IsProgress
	j.job.Checkpoints.Durations = j.job.Checkpoints.Durations.With(c.Duration)
	j.mu.Unlock()
	if j.events.Checkpoint != nil {
		j.events.Checkpoint(c)
	}
}

// Committed implements [lead.Observer].
func (j *jobStats) Committed(longest stats.PartTime) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.job.Checkpoints.Commit = longest
}

// Failed implements [lead.Observer].
func (j *jobStats) Failed(checkpoint uint64, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.job.Checkpoints.Failed++
	j.job.Checkpoints.Failure = err.Error()
	j.job.Trouble = fmt.Sprintf("checkpoint %d failed: %v", checkpoint, err)
	j.job.Recovering = false
}

// Holding implements [lead.Observer].
func (j *jobStats) Holding(holds []stats.Hold) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.isReleasing = j.isReleasing || len(j.job.Holds) > 0 && len(holds) == 0
	j.job.Holds = holds
}

// Publishing implements [lead.Observer].
func (j *jobStats) Publishing() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.published = time.Now()
}

// Scheduled implements [lead.Observer].
func (j *jobStats) Scheduled(p governor.Proposal) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.job.Schedule = p
}

// updateCommits implements [lead.CommitConfig.Report].
func (j *jobStats) updateCommits(update func(*stats.Commits)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	update(&j.job.Commits)
	j.isReleasing = j.isReleasing && !j.job.Commits.Oldest.IsZero()
}

// HasPublished reports whether sinks have committed the results that a job no longer holds back. Its stats show the end
// of a load earlier, when that is durable.
func HasPublished(j *Job) bool {
	j.stats.mu.Lock()
	defer j.stats.mu.Unlock()
	return !j.stats.isReleasing || j.stats.job.Commits.Oldest.IsZero()
}

func (j *jobStats) setMoving(groups int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.job.Moving = groups
}

// setScattered reports the savepoints of which only replicas have a part.
func (j *jobStats) setScattered(savepoints []uint64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.scattered = ""
	if len(savepoints) > 0 {
		j.scattered = fmt.Sprintf("savepoints %v: a part is only in the replica of a lost disk, and is being copied",
			savepoints)
	}
}

// completed returns the number of durable checkpoints.
func (j *jobStats) completed() int64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.job.Checkpoints.Completed
}

// takeProgress reports whether a checkpoint since the last call has been progress.
func (j *jobStats) takeProgress() (has bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	has, j.hasProgress = j.hasProgress, false
	return has
}

// Snapshot returns the current stats of a job that has been running for the time alive.
func (j *jobStats) Snapshot(now time.Time, alive time.Duration) stats.Job {
	j.mu.Lock()
	defer j.mu.Unlock()
	s := j.job
	s.Commits.Latency.Counts = slices.Clone(s.Commits.Latency.Counts)
	if s.Checkpoints.InProgress != 0 {
		s.Checkpoints.Pending = min(now.Sub(j.pendingSince), max(now.Sub(j.published), 0))
	}
	table, counters := j.sums()
	s.Tasks, s.Counters, s.Checkpoints.Missing = table.tasks, counters, table.indexes(s.Checkpoints.Missing)
	for i := range s.Tasks {
		t := &s.Tasks[i]
		t.Idle = max(0, alive-t.Busy-t.Blocked)
	}

	j.addHosts(&s)
	for i := range s.Waits {
		s.Waits[i].Lasted = max(0, now.Sub(s.Waits[i].Since))
	}
	s.Trouble = cmp.Or(s.LongestWait(), s.Trouble, s.BadRows(), j.scattered, s.Checkpoints.Overdue(),
		describeDamage(j.reports, j.hasBucket))
	j.past.Observe(now, &s)
	return s
}

// addHosts adds the stats that hosts have as a whole.
func (j *jobStats) addHosts(s *stats.Job) {
	withTasks := 0
	for _, r := range j.reports {
		if len(r.Tasks) > 0 {
			withTasks++
		}
	}

	s.Waits, s.Troubles = slices.Clone(j.starting.Waits), slices.Clone(j.starting.Troubles)
	s.Processes, s.Gauges = map[string]stats.Process{}, map[stats.CounterKey]float64{}
	for host, r := range j.reports {
		s.Waits, s.Rooms = append(s.Waits, r.Waits...), append(s.Rooms, r.Rooms...)
		s.Troubles = append(s.Troubles, r.Troubles...)
		for k, v := range r.Gauges {
			s.Gauges[k] += v
		}
		s.InFlight += r.InFlight
		s.Spill.Used, s.Spill.Size = s.Spill.Used+r.Spill.Used, s.Spill.Size+r.Spill.Size
		if withTasks > 1 && len(r.Tasks) > 0 {
			s.Processes[r.Tasks[0].Host] = r.Process
		}
		if host == j.own {
			s.Checkpoints.Interval, s.Measured, s.Process = r.Interval, r.Measured, r.Process
		}
	}
	slices.SortFunc(s.Waits, stats.Wait.Compare)
	slices.SortFunc(s.Troubles, stats.Trouble.Compare)
	slices.SortStableFunc(s.Rooms, func(a, b stats.Room) int { return cmp.Compare(a.Host, b.Host) })
}
