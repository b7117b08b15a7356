package stats

import (
	"fmt"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/governor/tune"
)

// Phase is the phase of a job.
type Phase string

// The phases of a job, in order. After Restarting, a job is Starting again.
const (
	Starting   Phase = "starting"
	Running    Phase = "running"
	Restarting Phase = "restarting"
	Waiting    Phase = "waiting"  // for a host
	Stopping   Phase = "stopping" // taking the final checkpoint
	Ended      Phase = "ended"
)

// StandingBy is the phase of a process that waits for the job's lease, without tasks. [Job.Failure] names the leader,
// and [Job.Trouble], if it is set, why the process could not take over.
const StandingBy Phase = "standing by"

// Job is a snapshot of a job. All counts begin with the process and include earlier attempts.
type Job struct {
	Flow    string
	Phase   Phase
	Attempt int // 1 for the first
	// Restarted is the number of restarts, including those whose attempt could not begin.
	Restarted int
	// Fills is the number of attempts that have ended because they had filled steps. The next one is no restart.
	Fills   int
	Failure string // the reason why the last attempt failed, or what the next one waits for
	// LastFailure is why the latest failed attempt has failed, or nil.
	LastFailure *Failure
	// Recovering is set from that failure until the next checkpoint has completed or failed.
	Recovering bool
	// Trouble describes the current problem, or is "" if there is none. It is the latest failure since the last
	// complete checkpoint, a checkpoint that takes much longer than its interval, savepoints that lack replicas, or the
	// missing thing that a source or sink waits for.
	Trouble     string
	Tasks       []Task
	Moving      int // key groups that are still to move to other tasks
	Balance     Balance
	Checkpoints Checkpoints
	Commits     Commits
	// Schedule tells when the next checkpoint begins and why. It is set if the time depends on a recovery goal, on
	// the cost of checkpoints, or on the rule that records get at least half of the time.
	Schedule governor.Proposal
	// Measured is the length of the time, until now, that Process and [Task.Lately] describe. It is 0 before the first
	// measurement.
	Measured time.Duration
	Process  Process
	// Processes has the processes of all hosts by name, if there are several.
	Processes map[string]Process
	// InFlight is the memory of all batches that are covered by credits, in bytes. It stays below Bound.InFlight.
	InFlight int64
	// Spill has the sizes of the spill files of all hosts.
	Spill Spill
	// Counters has the counters of operators, such as "late".
	Counters map[CounterKey]int64
	// Gauges has the measurements of sources and sinks, such as "lag", summed over all hosts.
	Gauges map[CounterKey]float64
	// Waits lists the sources and sinks that wait for something outside the flow, the longest wait first.
	Waits []Wait
	// Troubles lists the problems that steps report, the oldest first.
	Troubles []Trouble
	// LeftOut lists the counters of left-out input that steps have declared.
	LeftOut []LeftOut
	// IsAlone is set if the job runs in a single process, outside a cluster.
	IsAlone bool
	// Tuning describes the tuner. It is nil if that has never been on.
	Tuning *tune.Status
	// Filling is set while the attempt fills changed steps with stored rows.
	Filling bool
	// Holds has the reasons why results are held back, as of the latest checkpoint.
	Holds       []Hold
	LatencyGoal time.Duration // 0 for none
	Rooms       []Room        // of all hosts
	Past        Past
}

// Restarts returns how often the job has restarted.
func (s *Job) Restarts() int { return max(0, s.Attempt-1-s.Fills, s.Restarted) }

// IsRecovering reports whether [Job.Trouble] is the latest failure, because the job has neither had a checkpoint since,
// nor waits for something.
func (s Job) IsRecovering() bool {
	return s.Recovering && s.LongestWait() == "" && s.Checkpoints.Bucket.Trouble() == ""
}

// HadToRestart begins [Job.Trouble] from a failure until the next complete checkpoint.
const HadToRestart = "it had to restart: "

// Spill has the sizes of spill files in bytes.
type Spill struct {
	Used int64 // by evicted entries
	Size int64 // with the free space between them
}

// RowsSent is the counter of a step for the stored rows that it has emitted to fill others.
const RowsSent = "rows_sent"

// CounterKey names a counter or gauge of a step.
type CounterKey struct{ Step, Name string }

// Task describes one subtask of a vertex.
type Task struct {
	Vertex      string // name of the vertex
	Steps       []string
	Sinks       []bool // whether each of Steps is a sink
	Subtask     int
	Host        string // empty if there is only one host
	Source      bool
	Sink        bool
	RecordsIn   int64 // received or, by a source, read
	RecordsOut  int64 // sent to other tasks or written by sinks
	Written     int64 // written by its sinks, including repetitions after a failure
	BytesIn     int64 // memory of the received records
	BytesOut    int64
	Busy        time.Duration // time in operators
	Blocked     time.Duration // time waiting for downstream credit
	Idle        time.Duration // time waiting for input
	CreditsHeld int           // batches that it may still send, over all channels
	Credits     int           // batches that it may send when none are in flight
	Queued      int           // batches received and not yet processed
	Watermark   operator.Timestamp
	Silent      bool  // its input is idle, so its watermark holds no other task back
	Opened      bool  // its state is restored and its sinks are open
	Ended       bool  // its input has ended, and it has sent all its output
	Entries     int64 // number of keyed state entries
	StateBytes  int64 // estimated memory of its keyed state, with indexes and Derived
	States      []State
	Derived     []int64 // bytes of memory that each of Steps derives from its state; nil without state
	Governed    Governed
	Lately      Lately
	Workload    *Workload // nil for a task without keys
	Timing      Timing
	Latency     Latencies // since arrival, of the records that its sinks have written
	Costs       []Cost    // of each of Steps
	Backlog     Backlog
	PendingCall PendingCall
	// Outputs has the tasks to which each output sends, as indexes in [Job.Tasks].
	Outputs [][]int
	Edges   []int // ID of the edge of each output
	// Preloading is set for a source that is being preloaded, and AwaitsPreload for the sources that wait for it.
	Preloading, AwaitsPreload bool
	// These have an element for each of Steps, or none before the first control period.
	Fixed    []bool               // the flow sets its parallelism
	Received []int64              // records, in this attempt
	Due      []operator.Timestamp // the watermark for which it waits; MaxTimestamp for none
	Splits   *Splits              // nil unless it is a source with event times
	Hang     *Hang                // nil unless code of the task does not return
	Held     []Held               // the steps that hold the watermark back
	// Uncommitted is the age of the oldest output that waits for a durable barrier, or 0.
	Uncommitted time.Duration
}

// name returns the name of the task for users, for example "count[1] on b".
func (t *Task) name() string {
	name := fmt.Sprintf("%s[%d]", t.Vertex, t.Subtask)
	if t.Host != "" {
		name += " on " + t.Host
	}
	return name
}

// Add adds the counts of an earlier task.
func (t *Task) Add(before *Task) {
	t.RecordsIn += before.RecordsIn
	t.RecordsOut += before.RecordsOut
	t.Written += before.Written
	t.BytesIn += before.BytesIn
	t.BytesOut += before.BytesOut
	t.Busy += before.Busy
	t.Blocked += before.Blocked
	t.Latency = t.Latency.Plus(before.Latency)
	t.States = AddCounts(t.States, before.States)
}

// AddByVertex adds the counts of tasks that have ended to the first of some others with the same vertex, or to a new
// one. It returns a new slice.
func AddByVertex(sums []Task, ended ...Task) []Task {
	sums = slices.Clone(sums)
	for _, t := range ended {
		i := slices.IndexFunc(sums, func(sum Task) bool { return sum.Vertex == t.Vertex })
		if i < 0 {
			i, sums = len(sums), append(sums, Task{
				Vertex: t.Vertex, Steps: t.Steps, Sinks: t.Sinks, Source: t.Source, Sink: t.Sink,
				Watermark: t.Watermark, Silent: t.Silent, Opened: true,
			})
		}
		sums[i].Add(&t)
	}
	return sums
}

// Checkpoints describes the checkpoints of a job.
type Checkpoints struct {
	Completed, Failed int64
	Failure           string        // error of the latest failed one; "" if a later one has been completed
	Last              Checkpoint    // the latest complete one; ID 0 if none
	InProgress        uint64        // number of the one in progress; 0 if none
	Pending           time.Duration // since the one in progress began, or made progress with the results of a load
	Missing           []int         // tasks for which it waits, as indexes in [Job.Tasks]
	Interval          time.Duration // time from the beginning of one to the beginning of the next; 0 for none
	Commit            PartTime      // the slowest commit of the latest one that all sinks have committed
	Bucket            Bucket
	Durations         Durations // of the complete ones
}

// Overdue returns a description of the checkpoint in progress if it takes several intervals and at least leastLate.
// Otherwise it returns "".
func (c *Checkpoints) Overdue() string {
	if c.Interval <= 0 || c.Pending < max(leastLate, 3*c.Interval) {
		return ""
	}
	return fmt.Sprintf("checkpoint %d has been under way for %v, and one is due every %v", c.InProgress,
		c.Pending.Round(time.Second), c.Interval.Round(time.Millisecond))
}

// leastLate is a duration that is normal for a checkpoint, however short the interval is.
const leastLate = 20 * time.Second

// Checkpoint describes a complete checkpoint.
type Checkpoint struct {
	ID        uint64
	At        time.Time     // time of its publication, or of the latest unchanged one for which it stands
	Duration  time.Duration // from its trigger to its publication
	Alignment time.Duration // longest time between the first and the last barrier at a task
	Bytes     int64         // bytes written
	Entries   int64         // state entries written
	Disk      PartTime      // the part that took longest to become durable
	// IsProgress says that the attempt has read records or filled steps before it, or has run for ten minutes.
	IsProgress bool
}

// PartTime is the time that one part of a checkpoint took: to become durable, or to be committed by a sink. A part is
// the state of a task, the output of a sink, or the manifest.
type PartTime struct {
	Took    time.Duration
	Vertex  string // "" for the manifest
	Subtask int
	Step    string // the sink; "" for the state of the task
}

// PendingCall names the call of a sink or disk that has not returned yet, and for which the task's part of a checkpoint
// waits. The zero value means none.
type PendingCall struct {
	Step string // a sink; "" for the disk
	Call string // Persist or Commit of a sink; "write" for the disk
}

// Slower returns the part that took longer.
func Slower(a, b PartTime) PartTime {
	if b.Took > a.Took {
		return b
	}
	return a
}

// A Failure is an error that has ended an attempt or a job.
type Failure struct {
	Step string // "" if it is not that of a step
	Kind string // such as "user" or "sink"; "" if it is not that of a task
	// Cause is the text of the error, without the values that the engine has quoted. The errors of a flow's functions
	// and of libraries may have further ones.
	Cause  string
	Values []string // the records and keys that Cause omits
	Remedy string   // "" if there is none, or if Cause has it
	At     string   // the line of the user's code that has panicked, with its function; "" for other failures
}
