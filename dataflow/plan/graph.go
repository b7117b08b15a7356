package plan

import (
	"cmp"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Partitioning says how an edge distributes records to the subtasks of its target.
type Partitioning int

// The partitionings.
const (
	// Forward keeps records in the subtask with the same index. If the two steps have different parallelism, it becomes
	// Rebalance.
	Forward Partitioning = iota
	// Hash sends a record to the subtask that owns its key's group.
	Hash
	// Rebalance sends batches to the subtasks round-robin.
	Rebalance
	// Broadcast sends every record to every subtask.
	Broadcast
	// Kept says that the records are in the subtask that owns their key's group already, so that the next step can run
	// in the same task. If it cannot, because it has several inputs or another parallelism, Kept becomes Hash.
	Kept
)

// String returns the partitioning in lower case.
func (p Partitioning) String() string {
	return [...]string{"forward", "hash", "rebalance", "broadcast", "kept"}[p]
}

// An Input connects one input port of a step to an output port of another.
type Input struct {
	From         int // index in Graph.Steps
	Port         int // output port of that step
	Partitioning Partitioning
}

// Position is a line of the user's code.
type Position struct {
	File   string
	Line   int
	Column int // in characters, from 1; 0 in Go
}

// String returns "file:line", or "file:line:column".
func (p Position) String() string {
	if p.Column > 0 {
		return fmt.Sprintf("%s:%d:%d", p.File, p.Line, p.Column)
	}
	return fmt.Sprintf("%s:%d", p.File, p.Line)
}

// OnError is a policy for input that cannot be parsed, and for output that a service refuses.
type OnError int

// The policies.
const (
	// Fail ends the flow at the first error.
	Fail OnError = iota
	// Drop ignores the input and counts it.
	Drop
	// Keep emits the input as a dead letter on output port 1.
	Keep
)

// SourceSpec has the settings of a source.
type SourceSpec struct {
	Source operator.Source
	// OnError is the policy for input that is not a record.
	OnError OnError
	// Disorder is how far the event time of a record may lie behind the latest record of its split before the record is
	// late. Watermarks trail the latest record by it.
	Disorder time.Duration
	// EventTime says that the source has event times and emits watermarks.
	EventTime bool
	// Idle is the time without records after which a split no longer holds back the watermark. 0 means never.
	Idle time.Duration
	// Advance, if not nil, lets a split that is at its end reach the clock minus this time; see [operator.Poller].
	Advance *time.Duration
	// Drift is how far, in event time, a split may be ahead of the slowest split of all sources of the flow. Negative
	// values mean any distance.
	Drift time.Duration
	// Preload says that the other sources wait until a durable checkpoint has what this one had at first.
	Preload bool
	// Loads says that the source is an [operator.Catcher] whose records are the rows of a table. That is incomplete
	// until all splits have caught up for the first time.
	Loads bool
	// MaxBehind, if not nil, is how far a record may lie behind the latest earlier one of its split. Others are counted
	// as late, and emitted on [LatePort] if the step has it.
	MaxBehind *time.Duration
	// StampedBy is the name of the [operator.Stamper] that sets the event times, if the source's own records have none.
	StampedBy string
	// IsClock says that the source has one subtask and no splits, and gives the tasks that read it the time of each
	// commit; see [operator.CommitClock]. It ends when all other sources have ended.
	IsClock bool
}

// LatePort is the output port of a source for the records that [SourceSpec.MaxBehind] sets aside.
const LatePort = 2

// ReadsAll reports whether each split needs a reader as soon as it is known. A split without an end cannot wait until
// others end. A split that cannot be opened again at its position cannot pause for others that are behind.
func (s *SourceSpec) ReadsAll() bool {
	return s.Source.Grows() || s.EventTime && !s.Source.Replayable()
}

// A Warning points at a part of a flow that is allowed but may be a mistake.
type Warning struct {
	Step string // empty if it is about the flow
	At   Position
	Text string
}

// String returns the warning with the line of the flow in front, as in errors.
func (w Warning) String() string {
	if w.Step == "" {
		return fmt.Sprintf("%s: %s", w.At, w.Text)
	}
	return fmt.Sprintf("%s: step %q: %s", w.At, w.Step, w.Text)
}

// A Step is one named line of a flow.
type Step struct {
	Name string // identity of the step in checkpoints, metrics and errors
	Verb Verb
	// Kind describes the step to people, as in "map" or "tumbling window 1h", and options add to it. It is part of the
	// fingerprint. Decide by Verb and [Step.Has] instead.
	Kind string
	At   Position
	// Aliases are names that the step had in earlier versions of the flow. State that a checkpoint has under one of
	// them belongs to the step.
	Aliases []string
	// Parallelism is the number of subtasks. 0 means the default of the run.
	Parallelism int
	Inputs      []Input          // by input port
	Outputs     []operator.Shape // by output port
	// ByEventTime says that the step waits for watermarks, so its sources must have event times.
	ByEventTime bool
	// ReadsWatermarks says that the step acts on watermarks if there are any, as a sink that marks complete periods
	// does.
	ReadsWatermarks bool
	// NeedsOrder says that the results of the step depend on the order of records. The plan has a warning if the order
	// is lost, unless AnyOrder says that the author of the flow accepts that. MakesOrder says that the output has an
	// order whatever the order of the input, such as the updates of a key's row.
	NeedsOrder, AnyOrder, MakesOrder bool
	// IsInOrder says that the step has the option dataflow.InOrder, so records of several keys leave it in another order
	// than they came.
	IsInOrder bool
	// Revises says that records of the first output may replace earlier ones, as the late results of windows do.
	Revises bool
	// Spare is the number of outputs, from the last, that need no consumer, such as late records. The plan has a
	// warning if another output has none.
	Spare int
	// Buffers is the memory in bytes that each subtask of an operator may hold besides batches and state.
	Buffers int64
	// SharesTable says that input 1 brings the updates of a table from an [operator.Replayer], and that each subtask
	// keeps a copy of it. That input has no part in event time, nor in the end of the step's input.
	SharesTable bool
	// TakesUntimed says that the step may get records without event times from a preloaded source, although it is
	// ByEventTime, if another input has event times.
	TakesUntimed bool
	// Delay is how far the watermark of the output stays behind that of the input.
	Delay time.Duration
	// Grid is the area whose tiles are the key groups of the step's input, nil unless its keys are places.
	Grid *Grid
	// KeyHash is the func(K) uint64 that hashes the keys of the step's outputs. If it is nil, package codec does.
	KeyHash any
	// HotKeys says whether the step splits hot keys, could do so, or cannot.
	HotKeys HotKeys
	// NeedsRows says that the state or the output of the step follows from the rows of its tables alone. If the step
	// is new or has changed, it starts empty and is filled with these rows.
	NeedsRows bool
	// WantsRows says that a step that is new or starts empty is filled, although it reads updates as a stream.
	WantsRows bool
	// StreamInputs is the number of inputs, from the first, that a fill leaves out.
	StreamInputs int
	// RowStates names the states that a fill replaces, if the step has others for its StreamInputs.
	RowStates []string
	// HasRows says that the first output is a table, and that the operator is an [operator.RowEmitter] for it.
	HasRows bool
	// Reloads says that the step stores the rows of a source, which reads them again if the step gets another Version.
	Reloads bool
	// PassesRows says that the step has state, but only delays or merges the updates of its input.
	PassesRows bool
	// Former is nil unless the step is part of a [Correction].
	Former *Former
	// KeysDigest is a hash of all that decides which keys the step's table has, or "". See [Former.HasSameKeys].
	KeysDigest string
	// Version numbers the functions of the step; see dataflow.Version.
	Version int
	// Reset is the version for which the step may lose its state, or 0; see dataflow.Reset.
	Reset int
	// VersionOf names what Version is a hash of, such as "query". It is empty if the author has chosen the number.
	VersionOf string

	// Upserts says that the step keeps the last record of each key as a row. MakesTable says that its output is used as
	// a table.
	Upserts, MakesTable bool
	// Publishes says that the step shows the changes of a table at barriers, and must not at an incomplete one. IsEarly
	// lets it do so during a load.
	Publishes, IsEarly bool
	// MayBeIncomplete says that the step depends on a table that is loaded, or whose bad rows can be corrected.
	MayBeIncomplete bool
	// IsBehindPublisher says that the step gets records only ahead of complete barriers, except in a fill.
	IsBehindPublisher bool

	// Served is nil unless the operator is an [operator.Server].
	Served operator.RowText
	// IsListable says that clients may read all served rows; see dataflow.Listable.
	IsListable bool
	// Settings has the options that only some verbs take, by the names of their functions, such as "InOrder". Takes
	// lists those that the step's verb knows. Any other is a mistake.
	Settings map[string]any
	Takes    []string

	// Exactly one of New, Source and Sink is set. New makes the operator of one subtask.
	New    func() operator.Operator
	Source *SourceSpec
	Sink   operator.Sink

	// Client is the client of a service that the operators of the step share, or nil. Like a source or sink it may be
	// an [operator.Starter] and [operator.Buffered].
	Client any

	// HasSecrets says that the step is a source or sink whose records have fields that are tagged flyball:"secret".
	HasSecrets bool

	// OnRefused is the policy for records that the service of a sink refuses: [Fail] or [Drop].
	OnRefused OnError
	// IsPaced says that the flow commits less often if the sink writes far more records than the sources read.
	IsPaced bool
}

// RowInputs returns the inputs on which a fill may bring rows to the step.
func (s *Step) RowInputs() []Input { return s.RecordInputs()[s.StreamInputs:] }

// End returns the source or the sink of a step, or nil if it is neither.
func (s *Step) End() any {
	if s.Source != nil {
		return s.Source.Source
	}
	return s.Sink
}

// Graph is a flow as its author wrote it.
type Graph struct {
	Flow  string
	Steps []*Step
	// Guarantee is the delivery guarantee, such as "exactly-once".
	Guarantee string
	// ExactlyOnce says that the sources and sinks support exactly-once delivery.
	ExactlyOnce bool
	// Groups is the number of key groups. It is fixed for the life of the state.
	Groups int
	// Removed has the names of former steps whose state may be discarded; see dataflow.Removed.
	Removed []string
	// Planner is nil unless the flow has a script, and was built with dataflow.Flow.WithPlanner.
	Planner *Planner
	// Warnings are shown before the flow runs, together with those of the plan.
	Warnings []Warning
	// Advice says how the flow could be cheaper. Unlike warnings, it is shown only with the plan.
	Advice []Warning
}

// Step returns the step with a name, or nil.
func (g *Graph) Step(name string) *Step {
	for _, s := range g.Steps {
		if s.Name == name {
			return s
		}
	}
	return nil
}

// A Grid says that the key groups of a step are tiles of an area: the tile in a column and a row is key group
// row*Columns + column. Key groups from Columns*Rows on are empty. Estimates of the workload count by column and row,
// and a balance moves rectangles of tiles.
type Grid struct {
	Columns, Rows int
	// MinX, MinY, MaxX and MaxY bound the area, for coordinates that people read. Column 0 begins at MinX, and row 0 at
	// MinY.
	MinX, MinY, MaxX, MaxY float64
}

// HotKeys says whether the subtasks before a step aggregate the records of its hot keys, so that one key is not limited
// to the speed of one subtask. The zero value is for a step that cannot split keys.
type HotKeys struct {
	// Split says that the step splits hot keys. Possible says that it does, or would with dataflow.SplitHotKeys.
	Split, Possible bool
	// Obstacle is the reason why an aggregate of windows cannot split keys. It is empty for other steps.
	Obstacle string
}

// Reason returns why the step cannot split hot keys, or "" if it can.
func (h HotKeys) Reason() string {
	if h.Possible {
		return ""
	}
	return cmp.Or(h.Obstacle, "the step is not an Aggregate of windows")
}

// ServedTables returns the names of the steps whose rows can be read from outside the flow.
func (g *Graph) ServedTables() (names []string) {
	for _, s := range g.Steps {
		if s.Served != nil {
			names = append(names, s.Name)
		}
	}
	return names
}

// An Outside is something that a step keeps outside the checkpoints; see [operator.Keeper].
type Outside struct {
	Step   string `json:"step"`
	What   string `json:"what"`
	IfLost string `json:"ifLost"`
	Path   string `json:"-"`
}

// KeptOutside returns what the sources and sinks of a flow keep outside its checkpoints, in the order of the steps.
func KeptOutside(g *Graph) (all []Outside) {
	for _, s := range g.Steps {
		if keeper, ok := operator.As[operator.Keeper](s.End()); ok {
			for _, k := range keeper.Keeps() {
				all = append(all, Outside{s.Name, k.What, k.IfLost, k.Path})
			}
		}
	}
	return all
}
