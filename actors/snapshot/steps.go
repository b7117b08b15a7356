package snapshot

import "slices"

// A StepRecord says how a step was defined when a checkpoint was taken, and what part it had in a fill.
type StepRecord struct {
	Name    string
	Version int
	Inputs  []StepInput // without the steps that only give keys
	// IsDerived says that the state or the output of the step follows from the rows of other steps.
	IsDerived bool
	// IsTable says that the step makes a table.
	IsTable bool
	// Renewal changes whenever the step begins without its state.
	Renewal uint64

	// Fill is the ID of the fill that the step gets, or 0. IsLast says that the step has all rows with this checkpoint.
	// IsFirst says that the fill begins after it; such a record is never stored.
	Fill            uint64
	IsFirst, IsLast bool
	// Passes says that the rows of an unfinished fill go through the step on their way to others.
	Passes bool
	// Unsent has the key groups whose rows the step has yet to emit for the fill, in ascending order.
	Unsent []int
	// IsHeld says that all rows of a sink's fill have been emitted, and wait before it for a complete barrier.
	IsHeld bool
	// IsIncomplete says that the barrier of the checkpoint was not complete behind the step.
	IsIncomplete bool
	// IsPartial says that a server or sink has an incomplete table.
	IsPartial bool
	// IsInverted says that Version has the complement of the step's version, because the step holds results back.
	// Older releases would lose these results. They see a changed step instead, and refill it or refuse to start.
	IsInverted bool
}

// StepVersion returns the version of the step.
func (r StepRecord) StepVersion() int {
	if r.IsInverted {
		return ^r.Version
	}
	return r.Version
}

// A StepInput is an output port of a step.
type StepInput struct {
	Step string
	Port int
}

// Equal reports whether two stored records are the same.
func (r StepRecord) Equal(o StepRecord) bool {
	return r.Name == o.Name && r.StepVersion() == o.StepVersion() && r.IsDerived == o.IsDerived &&
		r.Renewal == o.Renewal && r.IsTable == o.IsTable && r.Fill == o.Fill && r.IsLast == o.IsLast && slices.Equal(r.Inputs, o.Inputs) &&
		slices.Equal(r.Unsent, o.Unsent) && r.IsHeld == o.IsHeld && r.IsIncomplete == o.IsIncomplete &&
		r.IsPartial == o.IsPartial
}

// IsFilling reports whether the step lacks rows that a fill will bring.
func (r StepRecord) IsFilling() bool { return r.Fill != 0 && !r.IsLast && !r.IsHeld }

// Step returns the record of a step. It is zero if the manifest is nil or has none.
func (m *Manifest) Step(name string) StepRecord {
	if m == nil {
		return StepRecord{}
	}
	return FindStep(m.Steps, name)
}

// FindStep returns the record with a name, or a zero one.
func FindStep(all []StepRecord, name string) StepRecord {
	for i := range all {
		if all[i].Name == name {
			return all[i]
		}
	}
	return StepRecord{}
}

// IsFilling reports whether an attempt that resumes from the checkpoint fills steps. The manifest may be nil.
func (m *Manifest) IsFilling() bool {
	return m != nil && slices.ContainsFunc(m.Steps, StepRecord.IsFilling)
}

// Unsent returns the number of key groups that the steps have yet to emit for a fill. The manifest may be nil.
func (m *Manifest) Unsent() (groups int) {
	if m != nil {
		for _, r := range m.Steps {
			groups += len(r.Unsent)
		}
	}
	return groups
}
