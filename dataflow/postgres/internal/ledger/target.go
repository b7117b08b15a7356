package ledger

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Status is what the ledger has of a step.
type Status struct {
	Committed uint64 // the latest checkpoint, or 0
	Ledger    uint32 // OID of the ledger
	Target    Target // zero for a sink that appends, and for one that only an earlier release has run
}

// A Target says where a sink keeps its table. The ledger stores it as JSON.
type Target struct {
	Ledger  uint32   `json:"ledger"` // OID of the ledger. A restore from a dump changes it, and all other numbers
	Table   uint32   `json:"table"`
	Name    string   `json:"name"`
	Key     []Column `json:"key"`
	Columns []Column `json:"columns"` // the others that the sink writes
	// Storage stands for the files of the table, which TRUNCATE replaces. It is 0 if they are unknown.
	Storage int64 `json:"storage,omitempty"`

	Fill  uint64 `json:"fill,omitempty"` // ID of the latest one that has begun
	Phase Phase  `json:"phase,omitempty"`
}

// A Column is a column of a target.
type Column struct {
	Number int16  `json:"number"`
	Name   string `json:"name"`
}

// A Phase says how far a fill has come.
type Phase string

// The phases.
const (
	Filled   Phase = ""
	Filling  Phase = "filling"
	Listing  Phase = "listing"  // it is being filled, and [Keys] has all keys so far
	Sweeping Phase = "sweeping" // it has all rows, and those of other keys are being deleted
)

// A Turn is a checkpoint that a sink of a table is about to commit, or to resume from.
type Turn struct {
	Checkpoint, Previous uint64
	Fill                 operator.Fill
	Target               Target // as the flow and the catalog have it now
	Sweeps               bool   // the sink deletes the rows of other keys
}

// Difference returns why the target would not equal the sink's table after a turn, or nil. A fill mends that.
//
// It is not for the checkpoint with which a sink knows a fill to begin, which any ledger takes.
func (s Status) Difference(t Turn) error {
	var why string
	switch isKnown := s.Target.Fill == t.Fill.ID; {
	case s.Committed > t.Checkpoint:
		why = fmt.Sprintf("has the output up to checkpoint %d, and the flow resumes from %d", s.Committed, t.Checkpoint)
	case s.Committed < t.Previous:
		return Lacks(t.Target.Name, t.Previous)
	case s.Committed == 0 && t.Fill.ID == operator.FirstLoad, s.IsFirstSweep(t):
		return nil
	case s.Committed == 0 && t.Sweeps:
		why = "may have rows from before the sink"
	case t.Fill.ID == 0 && s.Target.Phase != Filled && (s.Target.Phase != Sweeping || s.Committed < t.Checkpoint):
		why = "lacks the end of a backfill"
	case t.Fill.ID != 0 && !isKnown && (t.Sweeps && !t.Fill.IsLast || s.Committed == t.Checkpoint):
		// A last checkpoint passes. The ledger has all earlier output, and none of it was of this fill, so the turn has
		// every row.
		why = "lacks the beginning of its backfill"
	case t.Fill.ID != 0 && isKnown && t.Sweeps && s.Target.Phase == Filling:
		why = "was partly backfilled without a list of its keys"
	default:
		return s.Target.Difference(t.Target)
	}
	return operator.Differs("table " + t.Target.Name + " " + why)
}

// IsFirstSweep reports whether a turn is the first checkpoint of a flow without a load, and must still delete the rows
// of other keys. It has all rows of the table, so it needs no fill, which a flow that has ended could not give.
func (s Status) IsFirstSweep(t Turn) bool {
	return s.Committed == 0 && t.Checkpoint == 1 && t.Fill.ID == 0 && t.Sweeps
}

// HasAllKeys reports whether a turn and the listed [Keys] have all keys of the sink's table, given that the ledger has
// all earlier output.
func (s Status) HasAllKeys(t Turn) bool {
	isListed := s.Target.Phase == Listing && s.Target.Difference(t.Target) == nil
	return s.IsFirstSweep(t) || t.Fill.IsLast && (s.Target.Fill != t.Fill.ID || isListed)
}

// Lacks returns the difference of a table whose ledger is behind.
func Lacks(table string, checkpoint uint64) error {
	return operator.Differs(fmt.Sprintf("table %s lacks the output of checkpoint %d: its database was restored from a "+
		"backup or has lost commits in a failover, or the sink has written to another database", table, checkpoint))
}

// Difference returns why a target lacks values that the sink has written to an earlier one, or nil.
func (was Target) Difference(now Target) error {
	isSame := func(a, b Column) bool { return a.Number == b.Number }
	isMoved := was.Table != now.Table
	if was.Ledger != now.Ledger {
		isSame, isMoved = func(a, b Column) bool { return a.Name == b.Name }, was.Name != now.Name
	}
	lacked := func(all []Column) func(Column) bool {
		return func(c Column) bool { return !slices.ContainsFunc(all, func(x Column) bool { return isSame(x, c) }) }
	}

	var why string
	switch i := slices.IndexFunc(now.Columns, lacked(was.Columns)); {
	case was.Table == 0:
		return nil
	case isMoved && was.Name == now.Name:
		why = "was dropped and made again"
	case isMoved:
		why = "has taken the place of " + was.Name
	case len(was.Key) != len(now.Key) || slices.ContainsFunc(now.Key, lacked(was.Key)):
		why = "gets another key"
	case i >= 0:
		why = fmt.Sprintf("has rows in which the sink has not set column %q", now.Columns[i].Name)
	default:
		return nil
	}
	return operator.Differs("table " + now.Name + " " + why)
}

// Repeated returns the target that the ledger has after it has got a turn again.
func (s Status) Repeated(t Turn) Target {
	next := t.Target
	if next.Fill, next.Phase = s.Target.Fill, s.Target.Phase; next.Phase == Sweeping && !t.Sweeps {
		next.Phase = Filled
	}
	return next
}

// After returns the target that the ledger has after a new turn without a difference.
func (s Status) After(t Turn) Target {
	next := t.Target
	next.Fill, next.Phase = cmp.Or(t.Fill.ID, s.Target.Fill), s.Target.Phase
	switch {
	case t.Fill.IsLast && t.Sweeps:
		next.Phase = Sweeping
	case t.Fill.IsLast:
		next.Phase = Filled
	case t.Fill.ID != 0 && t.Sweeps:
		next.Phase = Listing
	case t.Fill.ID != 0:
		next.Phase = Filling
	}
	return next
}
