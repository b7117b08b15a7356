package message

import (
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/governor/workload"
)

// Requests to a host that change the assignment of a running attempt. The answer is Done.
type (
	// ExpectState begins a move: the host drops the key groups that it has loaded for an earlier one. It answers with
	// an error if its goals have no room for the state that it will get from other hosts.
	ExpectState struct {
		Generation snapshot.Generation
		Bytes      map[int]int64 // estimated memory of that state, by host
	}
	// LoadState loads key groups that will move to the host from another one, while their owners go on. Each further
	// request brings some of them up to a later checkpoint.
	LoadState struct {
		Generation snapshot.Generation
		Checkpoint uint64
		Steps      []StepLoad
	}
	// PrepareAssignment prepares the next assignment: the host makes the tasks and channels that it adds. The barrier
	// of the next checkpoint puts it in force. Each task first sends an AssignmentPrepared.
	PrepareAssignment struct {
		Generation snapshot.Generation
		Assignment *plan.Assignment
		// Sources says how many open splits the readers give back at the barrier, by task number. It is nil if no task
		// begins or ends. Otherwise no source ends its input before the leader has assigned these splits again.
		Sources map[int]int
	}
	// EndTasks ends tasks that are no longer in the assignment, and whose last output is committed.
	EndTasks struct {
		Generation snapshot.Generation
		Tasks      []int // numbers
	}
)

// For returns the part of the request that concerns the host with an index.
func (m LoadState) For(host int) LoadState {
	m.Steps = slices.DeleteFunc(slices.Clone(m.Steps), func(s StepLoad) bool { return s.Host != host })
	return m
}

// A StepLoad has the key groups of a step that one host loads.
type StepLoad struct {
	Host     int
	Step     string
	Groups   []int          // in ascending order
	Segments []snapshot.Ref // not yet loaded by the host; grouped by state and key group, and in order within each
}

// Messages from a task to the leader.
type (
	// AssignmentPrepared says that a task is ready for the next assignment.
	AssignmentPrepared struct {
		Task    TaskID
		Version uint64
	}
	// SplitsReturned gives splits of a source back, behind the barrier of a new assignment.
	SplitsReturned struct {
		Task   TaskID
		Splits []Split
	}
	// AssignmentAdopted says that a task runs by a new assignment and has all its key groups, or that it has left.
	AssignmentAdopted struct {
		Task    TaskID
		Version uint64
		// Reopened says that a step has got a new backend, of which no checkpoint has any key group.
		Reopened bool
	}
)

// A Handover gives key groups to their new owner, with the state that they have at the barrier of a new assignment.
type Handover struct {
	Version uint64 // of the assignment
	Since   uint64 // the checkpoint to which the changes in Steps apply
	Groups  []int
	Steps   []StepHandover // in the order of the chain
}

// Flushed tells a task that the sinks of another one have written all records of some key groups up to the barrier at
// which the groups move to it.
type Flushed struct {
	Groups int // their number
}

// A StepHandover is the part of one step.
type StepHandover struct {
	Watermarks []int64        // of each key group, in nanoseconds since the Unix epoch
	Alarm      int64          // the time of the step's next alarm, in the same unit
	State      *state.Encoded // the changes since the checkpoint that the host has loaded; nil if the step has no state
	IsPartial  bool           // a server or sink has an incomplete table
	// Detached has the whole state in place of State, if both tasks are on one host.
	Detached *state.Detached `flyball:"-"`
}

// Requests to a host about the workload of its tasks, and their answers.
type (
	// Summarize asks for the loads of the tasks with keys. The answer is Summary.
	Summarize struct{}
	// Summary has an encoded [workload.Summary]. It is empty while a task has no estimate.
	Summary struct{ Data []byte }

	// Propose asks tasks of a vertex which key groups they would give away. The answer is Proposed.
	Propose struct {
		Stamp    uint32 // of the summaries that the requests are based on
		Vertex   int
		Requests []workload.Request
	}
	// Proposed has the proposals of the tasks whose key groups have not changed since the stamp.
	Proposed struct{ Proposals []workload.Proposal }
)

var workloadCodec, _ = codec.For[stats.Workload]() // the format of Report would have the same error

// WorkloadBytes returns the bytes that the stats of a workload take in a [Report].
func WorkloadBytes(w *stats.Workload) int {
	b, _ := workloadCodec.Append(nil, w) // numbers and strings cannot fail
	return len(b)
}
