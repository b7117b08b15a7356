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
}

// A StepInput is an output port of a step.
type StepInput struct {
	Step string
	Port int
}

// Equal reports whether two stored records are the same.
func (r StepRecord) Equal(o StepRecord) bool {
	return r.Name == o.Name && r.Version == o.Version && r.IsDerived == o.IsDerived && r.Renewal == o.Renewal &&
		r.IsTable == o.IsTable && r.Fill == o.Fill && r.IsLast == o.IsLast && slices.Equal(r.Inputs, o.Inputs) &&
		slices.Equal(r.Unsent, o.Unsent)
}

// IsFilling reports whether the step lacks rows that a fill will bring.
func (r StepRecord) IsFilling() bool { return r.Fill != 0 && !r.IsLast }

// Step returns the record of a step. It is zero if the manifest is nil or has none.
func (m *Manifest) Step(name string) StepRecord {
	if m != nil {
		for _, r := range m.Steps {
			if r.Name == name {
				return r
			}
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
