package snapshot

import (
	"fmt"
	"iter"
	"path/filepath"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
)

// A Generation numbers the owners of a state directory. Each call of [Store.Begin] starts a new generation, and writes
// of earlier ones are refused.
type Generation uint64

// SegmentKind tells how a segment relates to earlier ones. Its values are stored: append new ones at the end.
type SegmentKind int

const (
	// Base holds every live entry of its key group.
	Base SegmentKind = iota
	// Delta holds the entries of its key group that changed or were deleted.
	Delta
)

// Kind distinguishes checkpoints from savepoints. Its values are stored: append new ones at the end.
type Kind int

const (
	// Checkpoint is taken by the coordinator and removed after later ones.
	Checkpoint Kind = iota
	// Savepoint is kept until a user deletes it.
	Savepoint
)

// String returns the kind in lower case.
func (k Kind) String() string {
	if k == Savepoint {
		return "savepoint"
	}
	return "checkpoint"
}

// Segment describes a block of state entries.
type Segment struct {
	Step, State string
	KeyGroup    uint16
	Kind        SegmentKind
	Entries     uint32 // number of entries, including deletions
	// Replaces is the number of its group's latest runs that a new segment replaces; see [Runs]. A base replaces all
	// of them. In a manifest it is 0.
	Replaces uint16
}

// Ref names a stored segment. It is valid as long as a manifest that contains it is retained.
type Ref struct {
	Segment
	// Store is the identity of the state directory that has the segment; see [Store.ID]. It keeps the names of
	// segments apart that were written on different hosts.
	Store      string
	Generation uint64
	Checkpoint uint64 // number of the checkpoint that wrote the segment
	Sequence   uint64 // unique within store, generation and checkpoint
	Bytes      uint32 // length of the block
	CRC        uint32 // CRC-32C of the block
}

// SplitOffset is the position in one split of a source at the checkpoint barrier.
type SplitOffset struct {
	Step, ID  string
	Payload   []byte // the split, in the encoding of the source
	Offset    []byte // position of the next record to read, in the encoding of the source
	Done      bool   // all records have been read
	Watermark int64  // event time, in nanoseconds since the Unix epoch
	Host      string // the only host that can read the split; empty if any host can
	Preloaded bool   // the source is preloaded, and the checkpoint has all that the others have waited for
	Reserved  string // what the service of the source keeps for the split; see operator.Reserver

	// Withheld is the watermark that the records have reached while their reader holds it back, or 0.
	Withheld int64 `json:",omitempty"`
}

// IsPreloaded reports whether the splits of a source say that it has been preloaded.
func IsPreloaded(splits []SplitOffset) bool {
	return slices.ContainsFunc(splits, func(s SplitOffset) bool { return s.Preloaded })
}

// PendingCommit is the prepared output of a transactional sink. The sink commits it once the manifest is published,
// possibly more than once.
type PendingCommit struct {
	Step    string
	Subtask int
	Token   []byte // in the encoding of the sink
	Host    string // the only host that can commit it; empty if any host can
	Open    []byte // a token for the output that stays open after the commit; nil for none
	IsEmpty bool   // a run that has Open need not commit Token
	// IsQueued says that the output may be unsent after its commit, so a run always needs Token.
	IsQueued  bool
	IsOverdue bool // see operator.Backlog
}

// StateSnapshot is one state of one subtask: the segments to restore, in order.
type StateSnapshot struct {
	Step, State            string
	KeySchema, ValueSchema string
	Meaning                string // meaning of the entries, as far as the schemas do not tell it
	Segments               []Ref
}

// TaskSnapshot is the part of one subtask in a checkpoint.
type TaskSnapshot struct {
	Vertex  string
	Steps   []string
	Subtask int
	// Watermark is the lowest watermark of the steps: event time, in nanoseconds since the Unix epoch.
	Watermark int64
	// Watermarks has the watermark of each step. They differ if a step holds records back, which delays the steps
	// behind it. It is nil if all steps had reached Watermark.
	Watermarks []int64
	// Groups lists the key groups that were ahead of the first step's watermark. They come from a task that was ahead
	// of another one before a restart joined the two. It is nil if there were none.
	Groups  []GroupTime
	Splits  []SplitOffset
	Commits []PendingCommit
	States  []StateSnapshot
	Memory  int64 // estimated memory of the state, in bytes
	// StepGroups has, for each step, the watermarks of all key groups of the task. It takes the place of Groups, and is
	// nil unless some groups were ahead of their step.
	StepGroups [][]GroupTime
	Costs      []StepCost // of the slow steps
	// Clock is the time of the barrier if the task is a clock, and otherwise 0; see plan.SourceSpec.IsClock.
	Clock int64
}

// Clock returns the time that a clock has given the checkpoint, or 0. The manifest may be nil.
func (m *Manifest) Clock() (at int64) {
	for i := 0; m != nil && i < len(m.Tasks); i++ {
		at = max(at, m.Tasks[i].Clock)
	}
	return at
}

// StepCost is the time that a call of a step took, and more for each record. It is a hint: a restore is right without.
type StepCost struct {
	Step         string
	Call, Record time.Duration
}

// GroupTime is the watermark of the key groups in [From, To).
type GroupTime struct {
	From, To  int
	Watermark int64 // event time, in nanoseconds since the Unix epoch
}

// WatermarkOf returns the watermark that a step had reached, and true. If the task has no such step, it returns the
// lowest watermark of the task, and false.
func (t *TaskSnapshot) WatermarkOf(step string) (at int64, ok bool) {
	i := slices.Index(t.Steps, step)
	if i < 0 {
		return t.Watermark, false
	}
	if i >= len(t.Watermarks) {
		return t.Watermark, true
	}
	return t.Watermarks[i], true
}

// Info summarizes a checkpoint.
type Info struct {
	ID         uint64 // number of the checkpoint
	Generation Generation
	Kind       Kind
	Label      string
	Created    time.Time // for display only
	Final      bool      // the flow had read all its input
	Release    string    // program that took the checkpoint; "" for the first release
}

// A Manifest describes one checkpoint completely. The checkpoint exists once its manifest is published.
type Manifest struct {
	Info
	Flow, Fingerprint string
	Attempt           int
	KeyGroups         int
	Tasks             []TaskSnapshot
	Tuning            []byte // the state of the job's tuner, as JSON; nil if the tuner has never been on
	Bucket            string // URL of the bucket to which the job copied its checkpoints; "" for none
	// PreviousOutputs has an entry for each sink that commits all its tokens at once.
	PreviousOutputs []PreviousOutput
	Progress        []Progress // only in a manifest that a bucket has got after a failed commit
	// CommittedOn is the store of the leader under which a job has committed this, its last checkpoint.
	// It is empty if that is not known.
	CommittedOn string
	// Steps is nil in a flow without tables and versions, and in a checkpoint of an earlier release.
	Steps []StepRecord
	// LoweredTo is the time to which a user has last had the watermarks lowered, as in RFC 3339, or "".
	LoweredTo string
	// Excerpt is nil unless the manifest has only the part of one host; see excerpt.go.
	Excerpt *Excerpt
	// Log is nil unless commits may follow the checkpoint; see log.go.
	Log *Log
	// FromLabel is the label of the latest start that went back to an earlier checkpoint, or "".
	FromLabel string
	// Past has the earlier checkpoints and commits that stay for a return; see past.go.
	Past Past
	// Planner is the version of SQL's planner that has made the steps of a script, or 0; see plan.Planner.
	Planner int `json:",omitempty"`
}

// Progress says how far a sink has come in the commit of its tokens.
type Progress struct {
	Step string
	Data []byte // in the encoding of the sink
}

// PreviousOutput names the latest checkpoint in which a sink had prepared output that the manifest lacks, or 0.
type PreviousOutput struct {
	Step       string
	Checkpoint uint64
}

// Memory returns the estimated memory of the state of all tasks in bytes, or 0 if it is unknown.
func (m *Manifest) Memory() (sum int64) {
	for i := range m.Tasks {
		sum += m.Tasks[i].Memory
	}
	return sum
}

// Refs iterates over the segments of the manifest, in restore order. If stores are given, it yields only the segments
// in those stores. Callers may change the refs in place.
func (m *Manifest) Refs(stores ...string) iter.Seq[*Ref] {
	return func(yield func(*Ref) bool) {
		for _, t := range m.Tasks {
			for _, st := range t.States {
				for i := range st.Segments {
					r := &st.Segments[i]
					if (len(stores) == 0 || slices.Contains(stores, r.Store)) && !yield(r) {
						return
					}
				}
			}
		}
	}
}

// Stores returns the identities of the state directories that have the segments.
func (m *Manifest) Stores() (all []string) {
	if m.Excerpt != nil {
		return slices.Clone(m.Excerpt.Stores)
	}
	last := ""
	for r := range m.Refs() {
		if (all == nil || r.Store != last) && !slices.Contains(all, r.Store) {
			all = append(all, r.Store)
		}
		last = r.Store
	}
	return all
}

// Damage reports a part of a state directory that cannot be read. It is an error.
type Damage struct {
	Checkpoint  uint64 // 0 if the affected checkpoints are unknown
	Path        string // the damaged file or directory
	Step, State string // of the damaged segment; empty if another file is damaged
	KeyGroup    uint16
	Err         error
}

// Error names the checkpoint, the segment and the path, as far as they are known.
func (d Damage) Error() string {
	switch {
	case d.Step != "":
		return fmt.Sprintf("checkpoint %d, step %q, state %q, key group %d: %s: %v",
			d.Checkpoint, d.Step, d.State, d.KeyGroup, d.Path, d.Err)
	case d.Checkpoint != 0:
		return fmt.Sprintf("checkpoint %d: %s: %v", d.Checkpoint, d.Path, d.Err)
	}
	return fmt.Sprintf("%s: %v", d.Path, d.Err)
}

// Unwrap returns Err.
func (d Damage) Unwrap() error { return d.Err }

// MayPass reports whether the system has failed to read a file, so that the next read may succeed. An error of the
// device counts only for a manifest. In a segment or a replica it may be a bad sector.
func (d Damage) MayPass() bool {
	isManifest := d.Path == manifestIn(filepath.Dir(d.Path), d.Checkpoint)
	return volume.FailedIO(d.Err) && (isManifest || !volume.FailedDevice(d.Err))
}

// Splits returns the splits of all sources. It returns nil for a nil manifest.
func (m *Manifest) Splits() (all []SplitOffset) {
	if m == nil {
		return nil
	}
	for _, t := range m.Tasks {
		all = append(all, t.Splits...)
	}
	return all
}

// SplitsOf returns the splits of one source.
func (m *Manifest) SplitsOf(step string) []SplitOffset {
	return slices.DeleteFunc(m.Splits(), func(s SplitOffset) bool { return s.Step != step })
}

// RestoredBytes returns the number of bytes that a restore reads.
func (m *Manifest) RestoredBytes() (sum uint64) {
	if m.Excerpt != nil {
		return m.Excerpt.Bytes
	}
	for ref := range m.Refs() {
		sum += uint64(ref.Bytes)
	}
	return sum
}
