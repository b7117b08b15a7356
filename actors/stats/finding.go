package stats

import (
	"slices"
	"time"
)

// A Finding is one thing that is wrong with a job, or worth knowing. It has no sentences: [Job.Words] makes them.
type Finding struct {
	Kind     Kind
	Severity Severity
	Step     string // "" if it concerns no step
	// IsSource and IsSink describe Step.
	IsSource, IsSink bool

	// Task is an index in [Job.Tasks], or -1. The fields below it name the same task.
	Task    int
	Vertex  string
	Subtask int
	Host    string
	// Path has the tasks that lead from a source to Task, each of which waits for credit of the next. It is nil unless
	// the finding is about the limit of a source.
	Path    []int
	KeepsUp bool // no input is known to wait for Task

	// The measurements that show it. Each kind says which it has.
	Share        float64
	Count, Total int64
	Rate         float64 // records a second
	Other        int     // a further task, or an index in a list such as [Past.Waiters] or [Job.Rooms]
	Lasted       time.Duration
	Wait         Wait
	Name         string // of a counter, a limit or nodes
	At           string // see [Failure.At]
	Private      string // a key or the text of an error, which only the evidence may have
}

// Severity says how much a [Finding] matters.
type Severity int

// The severities, in rising order.
const (
	Note    Severity = iota + 1 // nothing needs to be done
	Warning                     // the job is slower than its input, or leaves records out
	Grave                       // the job makes no progress, or commits nothing
)

// Kind says what a [Finding] has found. Each kind has a rule that finds it, and a row in wordings.
type Kind int

// The kinds of findings. The comments name the measurements that they have.
const (
	// Limits of the last task of a path.
	Outage         Kind = iota + 1 // it waits for something outside the flow: Wait
	Hung                           // its code does not return: [Task.Hang]
	HungCall                       // the same for the calls of a service
	EndOfInput                     // it has ended
	AwaitsPreload                  // other sources are being preloaded
	SilentService                  // no call of a service returns: Share of the time
	SlowService                    // it waits for calls of a service: Share of the time
	SlowSaving                     // it saves state: Share of the time
	SlowSpill                      // it waits for the spill file: Share of the time
	BusyCollector                  // garbage collection: Share of the CPU time
	BusyCPUs                       // no CPU is idle: Share of the records of Count subtasks, if these are skewed
	HotKey                         // the key Private has Share of the records of Count subtasks
	UnevenGroups                   // it has Share of the work of Count subtasks
	SkewedRecords                  // it gets Share of the records of Count subtasks
	SlowStep                       // it works all the time
	SlowSink                       // it works all the time in a sink
	Aligning                       // it waits for barriers: Share of the time
	LimitedByGoal                  // a goal limits the batches in flight
	AheadInTime                    // it waits for the source Other: Share of the time
	FullSink                       // it waits for a commit: Share of the time
	FullSinkOutage                 // the same, and the commit has a Wait
	LimitedRate                    // its policy holds it back: Share of the time
	SlowReaders                    // it waits for readers that work: Share of the time, Rate
	UnknownReaders                 // the same, and their work is unknown
	NoInput                        // the same, and they have nothing to read
	AllWell                        // the same, and nothing else is wrong
	BurstyInput                    // its senders wait for credit, which follows from its slow calls
	LittleCredit                   // its senders wait for credit, although it has time to spare

	// Reasons why checkpoints are slow.
	BucketAway      // output waits for the bucket
	BucketBehind    // uploads in the background fail
	PendingUpload   // the checkpoint under way is being uploaded
	SlowUpload      // Share of the latest checkpoint was for the bucket
	SlowDisk        // Share of it was for a disk
	SlowCommit      // a sink takes long to commit
	PendingManifest // the checkpoint under way waits for its manifest
	PendingOutage   // it waits for a step that has a Wait
	PendingSink     // it waits for a call of a sink
	PendingDisk     // it waits for the state of a task
	PendingCommit   // it waits for the leader's commit
	PendingBacklog  // it waits behind the backlog of a step
	PendingStep     // it waits for a step that works all the time
	PendingTasks    // it waits for tasks, for no known reason

	// Findings about the whole job.
	JobFailed         // the error Private has ended it
	AttemptFailed     // the error Private has ended its latest attempt
	NotRecovered      // the same, and the next one works but has no checkpoint yet
	NoLeader          // its leader does not answer: Private
	AwaitsNodes       // it cannot start: Private
	AwaitsBucket      // the same, because of the bucket
	StepWaits         // a source or sink has a Wait, which need not hold up another task
	SourceWaits       // the same, and that is normal
	Lag               // a source has Count records to read at Rate, and nothing in the flow holds it up
	CheckpointFailed  // the error Private has ended its latest checkpoint
	StateAtRisk       // it has the trouble Private, which no other finding explains
	Dropped           // the counter Name has Count of the Total records that were left out, the last one Lasted ago
	AllDropped        // the counter Name has Count of the latest Total records of its step
	RecurringRestarts // it has often restarted, last because of the error Private
	NoQuorum          // the cluster needs the nodes Name
	StalledDisk       // the disks of the nodes Name do not answer
	SilentNode        // the nodes Name do not answer, and are not lost yet
	Fill              // it fills changed steps with stored rows
	Load              // a source has read Count records of tables for which results wait
	BadRows           // results wait for the correction of Count rows of the hold Other, one with the error Private
	NearLimit         // the room Other, whose limit is Name, is nearly used up
	SilentSplit       // a silent split of a task holds the watermark of the waiter Other
	QuietInput        // all splits before that waiter are silent
	FrozenTime        // records come, but its watermark stands
	WatermarkAhead    // a split of a task before it is ahead of the clock
	GoalConflict      // the governor of a task cannot meet the latency goal
	HighLatency       // the sinks of a task have a latency of Lasted, which is above the goal
	LongFiring        // the work of a task for one watermark or alarm exceeds the latency goal
	LateCommits       // results are written in time, but committed after Lasted, which is above the goal
	StepTrouble       // a step reports the trouble Other, whose text is Private
	HeldWatermark     // a step of a task withholds the watermark of the waiter Other
	AgingOutput       // output has waited for its commit for Lasted
	GrowingLag        // the lag of a source has grown to Lasted
	AwaitsStart       // a single process cannot start yet: Private
	StandsBy          // the process waits for the lease: Private
	CannotTakeOver    // the same, and it has the trouble Private
	LimitedIntake     // the governor of a task narrows its windows for a goal, and the source Other waits for them
	Yields            // the backlog of a task steps aside: [Governed.YieldsTo]
	Amplified         // a sink has the [Commits.Amplification]

	endOfKinds
)

// IsLimit reports whether the finding is part of an [Answer].
func (f Finding) IsLimit() bool {
	return f.Path != nil || BucketAway <= f.Kind && f.Kind <= PendingTasks
}

// Causes returns all causes of findings.
func Causes() (all []Cause) {
	for k := Kind(1); k < endOfKinds; k++ {
		if !slices.Contains(all, k.Cause()) {
			all = append(all, k.Cause())
		}
	}
	return all
}

// Cause returns the class of a kind, by which users know it.
func (k Kind) Cause() Cause { return wordings[k].cause }

// Cause is a class of findings, such as the reasons why a task does not process more records. The names are released.
type Cause string

// The causes.
const (
	CauseInput      Cause = "input"      // there are no more records
	CauseReader     Cause = "reader"     // its readers work all or much of the time
	CauseService    Cause = "service"    // it works all the time
	CauseSink       Cause = "sink"       // it works all the time, mostly in a sink; or checkpoints wait for a sink
	CauseCall       Cause = "call"       // it waits for a service that one of its steps calls
	CauseHotKey     Cause = "hot key"    // it gets far more records than the other subtasks
	CauseUneven     Cause = "uneven"     // its key groups give it far more work than the other subtasks have
	CauseCPU        Cause = "processors" // no CPU is idle
	CauseCollector  Cause = "collector"  // garbage collection takes much of the CPU time
	CauseCheckpoint Cause = "checkpoint" // saving state takes much of its time
	CauseDisk       Cause = "disk"       // checkpoints wait for a disk
	CauseSpill      Cause = "spill"      // it waits for state that is on a disk
	CauseGoal       Cause = "goal"       // a goal limits the batches in flight
	CauseWindow     Cause = "window"     // credit windows may be too small
	CauseDrift      Cause = "drift"      // it is far ahead of other sources in event time
	CauseRate       Cause = "rate"       // its policy limits the rate
	CauseDownstream Cause = "downstream" // it waits for the next task of the path
	CauseOutside    Cause = "outside"    // it waits for something outside the flow, such as a missing broker
	CausePreload    Cause = "preload"    // it waits until other sources are preloaded

	CauseFailure           Cause = "failure"            // the job or an attempt has failed
	CauseCheckpointFailure Cause = "checkpoint failure" // a checkpoint has failed
	CauseLeader            Cause = "leader"             // the leader does not answer
	CauseReplicas          Cause = "replicas"           // the state is not safe
	CauseDropped           Cause = "dropped"            // records were left out
	CauseAllDropped        Cause = "all dropped"        // a step leaves out nearly all its input
	CauseRestarts          Cause = "restarts"           // restarts recur
	CauseQuorum            Cause = "quorum"             // too few servers of the cluster answer
	CauseFill              Cause = "fill"               // changed steps are being filled
	CauseLoad              Cause = "load"               // results wait until a source has loaded its tables
	CauseBadRows           Cause = "bad rows"           // results wait until rows are corrected
	CauseLimit             Cause = "limit"              // state nears a limit at which the job stops
	CauseStuck             Cause = "stuck"              // code does not return
	CauseWatermark         Cause = "watermark"          // a watermark stands still
	CauseFuture            Cause = "future"             // event time is ahead of the clock
	CauseTrouble           Cause = "trouble"            // a step reports a problem
	CauseStale             Cause = "stale"              // results keep growing older
	CauseStandby           Cause = "standby"            // another process leads the job
	CauseYield             Cause = "yield"              // a backlog gets only the time that live work leaves
	CauseAmplification     Cause = "amplification"      // a table changes far more than its input
)
