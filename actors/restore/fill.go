package restore

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// Fills (backfills)
//
// A table is a stream of updates, so a step that begins in the middle would miss the rows that never change again. A
// fill gives it these rows, from the nearest steps before it that store them. It is an attempt of its own, in which no
// source reads, no watermark moves and no timer fires.
//
// Invariant: a step that emits rows for a fill keeps its state, and so do all steps before it that its rows depend on.
// Its table therefore stands still until the fill has ended, and any division into key groups and checkpoints adds up
// to that table. To keep this true, a fill begins again if the flow changes before it has ended.

// A course says what becomes of a step at a start.
type course struct {
	why      string // it does not go on as it was; "" if it does
	origin   string // the step whose change has made the output stale
	isNew    bool
	isEmpty  bool // it begins without state or, if it is the sink of a table, as if it had written nothing
	isFilled bool
	isLossy  bool // it loses state that no fill brings back

	isStale bool // its output is another table than in the checkpoint
	breaks  bool // its updates do not continue the earlier ones
	ofTable bool // its output would have rows in a fill
	passes  bool // these go through it
	emits   bool // they come from its state
}

// A filler decides the course of each step. It is pure.
type filler struct {
	*comparison
	forced  map[string]string // steps that must be filled anew, with the reason
	courses []course          // by step
	dropped map[content]bool  // state that is dropped, besides the refused contents
	lost    []Refusal         // steps that cannot go on with their state, or cannot be filled
	resumes bool              // the fill of the checkpoint goes on

	earlier, present lineage // of the checkpoint and of the graph
}

// planFill decides which steps are filled, and from which others. Forced has sinks that need a fill, with the reason.
func planFill(c *comparison, forced map[string]string) *filler {
	f := &filler{comparison: c, forced: map[string]string{}}
	f.earlier, f.present = lineageOf(c.manifest.Steps), lineageOf(recordsOf(c.graph))
	maps.Copy(f.forced, forced)
	defer f.keepHeld()
	f.decide()
	if !c.manifest.IsFilling() {
		return f
	}

	f.resumes = !slices.ContainsFunc(f.courses, func(x course) bool { return x.isEmpty || x.isFilled || x.isStale })
	for i, s := range c.graph.Steps {
		if !c.manifest.Step(s.Name).IsFilling() {
			continue
		}
		if f.resumes {
			f.courses[i].isFilled, f.courses[i].ofTable, f.courses[i].why = true, true, "its backfill continues"
		} else if f.forced[s.Name] == "" {
			f.forced[s.Name] = "the flow has changed before its backfill has ended"
		}
	}
	if f.resumes {
		f.markTables()
		f.findRows()
	} else {
		f.decide()
	}
	return f
}

// decide sets all courses. A step that cannot emit its rows is rebuilt for those behind it, which may concern others.
func (f *filler) decide() {
	for forced := -1; forced < len(f.forced); {
		forced = len(f.forced)
		f.courses, f.dropped, f.lost = make([]course, len(f.graph.Steps)), map[content]bool{}, nil
		for i, s := range f.graph.Steps { // each comes after its inputs
			x, in := f.courseOf(s), f.inputOf(s)
			x.origin = s.Name
			if in.isStale && (x.why == in.why || isAuxiliary(s)) {
				x.origin = in.origin
			}
			f.courses[i] = x
		}
		f.findRows()
	}
}

// markTables sets ofTable behind steps whose fill goes on.
func (f *filler) markTables() {
	for i, s := range f.graph.Steps {
		if f.letsRowsPass(s) {
			f.courses[i].ofTable = f.inputOf(s).ofTable
		}
	}
}

// inputOf returns the sum of the courses of a step's inputs.
func (f *filler) inputOf(s *plan.Step) (sum course) {
	for _, in := range s.RowInputs() {
		from := f.courses[in.From]
		if from.isStale && !sum.isStale || from.breaks && !sum.breaks {
			sum.origin = from.origin
			sum.why = fmt.Sprintf("the upstream step %q has changed", from.origin)
		}
		sum.isStale, sum.breaks = sum.isStale || from.isStale, sum.breaks || from.breaks
		sum.ofTable = sum.ofTable || from.ofTable
	}
	if !sum.ofTable || sum.breaks || s.NeedsRows || isAuxiliary(s) {
		return sum
	}
	if table := f.lostTable(s); table != "" {
		sum.origin, sum.why = s.Name, fmt.Sprintf("it has had the updates of step %q, and gets others now", table)
		if f.graph.Step(table) == nil {
			sum.why += remedy.Say(" (if that has only another name, give it dataflow.Alias)")
		}
		sum.isStale, sum.breaks = true, true
	}
	return sum
}

func (f *filler) courseOf(s *plan.Step) course {
	x, in := course{isNew: f.isNew(s)}, f.inputOf(s)
	switch {
	case s.Source != nil:
		x.isStale = x.isNew || f.refused[content{step: s.Name, kind: positions}]
		return x
	case s.NeedsRows:
		return f.courseOfDerived(s, x, in)
	case s.Sink != nil:
		return f.courseOfSink(s, x, in)
	case f.letsRowsPass(s):
		if s.PassesRows { // its types may change; but see keepHeld
			f.drop(s)
		}
		x.why = cmp.Or(f.changeOf(s, x), in.why)
		if s.PassesRows && mayHaveEntries(f.manifest, s.Name) {
			x.why = cmp.Or(x.why, f.unfitState(s))
		}
		x.isStale, x.ofTable = x.why != "", in.ofTable
		x.breaks = in.breaks || in.ofTable && !x.isNew && f.newVersion(s) != ""
		return x
	}
	return f.courseOfStateful(s, x, in)
}

// courseOfDerived returns the course of a step that can be rebuilt from its tables.
func (f *filler) courseOfDerived(s *plan.Step, x, in course) course {
	x.why, x.ofTable = cmp.Or(f.changeOf(s, x), f.unfitState(s), in.why, f.forced[s.Name]), true
	if x.why != "" {
		x.isEmpty, x.isFilled, x.isStale, x.breaks = true, true, true, !x.isNew
		f.drop(s)
	}
	// A script names its steps by their roles, so a join of tables may have got the name of a join with a stream.
	if s.VersionOf != "" && f.newVersion(s) != "" && f.hasReadStream(s.Name) && mayHaveEntries(f.manifest, s.Name) {
		x.isLossy = true
		f.lost = append(f.lost, Refusal{Step: s.Name, Err: fmt.Errorf("%s, and its state is from a stream, so it "+
			"cannot be rebuilt", x.why)})
	}
	return x
}

// courseOfSink returns the course of a sink that appends.
func (f *filler) courseOfSink(s *plan.Step, x, in course) course {
	switch {
	case !in.ofTable:
	case s.WantsRows:
		x.why = cmp.Or(f.changeOf(s, x), in.why, f.forced[s.Name])
		x.isFilled = x.why != ""
	case x.isNew || in.breaks:
		x.why = "it gets only the changes from now on" +
			remedy.Say("; dataflow.Fill with another dataflow.Version gives it all rows")
	}
	return x
}

// courseOfStateful returns the course of a step whose state comes from a stream.
func (f *filler) courseOfStateful(s *plan.Step, x, in course) course {
	var reset string
	switch {
	case x.isNew:
		x.why = isNew
	case f.forced[s.Name] != "": // it was empty when the fill began
		x.why = f.forced[s.Name]
	case f.newVersion(s) != "":
		x.why, reset = f.newVersion(s), "and its state cannot be rebuilt"
	case in.breaks && s.PassesRows: // it holds only updates of the earlier table
		x.why = in.why
	case in.breaks || s.WantsRows && in.ofTable && in.isStale:
		x.why, reset = in.why, "so its state is of a table that no longer exists"
	case s.WantsRows && in.ofTable && f.changeOf(s, x) != "":
		x.why, reset = f.changeOf(s, x), "so its state is of a table that no longer exists"
	}

	if x.why != "" {
		x.isEmpty, x.isLossy = true, reset != "" && f.hasState(s)
		if x.isLossy {
			f.lost = append(f.lost, Refusal{Step: s.Name, Err: fmt.Errorf("%s, %s", x.why, reset)})
		}
		f.drop(s)
	} else if slices.ContainsFunc(f.declared[s.Name], func(name string) bool {
		return f.refused[content{step: s.Name, state: name}]
	}) {
		x.why, x.isEmpty, x.isLossy = f.unfitState(s), !f.hasState(s), true
	}
	x.isStale = x.why != ""
	x.isFilled = x.isEmpty && in.ofTable && (s.WantsRows || s.HasRows || !s.ByEventTime)
	x.ofTable = s.HasRows || x.isFilled
	x.breaks = x.isStale && !x.isNew && (s.HasRows || s.PassesRows && in.ofTable)
	return x
}

// letsRowsPass reports whether a step hands the rows of a fill on without keeping any.
func (f *filler) letsRowsPass(s *plan.Step) bool {
	if s.Verb == plan.Hold || s.PassesRows && f.manifest.Step(s.Name).Passes {
		return true
	}
	if s.PassesRows { // updates that it holds are older than the rows
		return s.Has(plan.Flushes) && !mayHaveEntries(f.manifest, s.Name)
	}
	return s.New != nil && len(f.declared[s.Name]) == 0
}

// mayHaveEntries reports whether a segment of a step has entries. One that is emptied at each barrier has none.
func mayHaveEntries(m *snapshot.Manifest, step string) bool {
	for _, t := range m.Tasks {
		for _, s := range t.States {
			if s.Step == step && slices.ContainsFunc(s.Segments, func(r snapshot.Ref) bool { return r.Entries > 0 }) {
				return true
			}
		}
	}
	return false
}

// findRows finds the steps that emit the rows for the filled ones, and those in between.
func (f *filler) findRows() {
	for i, s := range f.graph.Steps {
		if f.courses[i].isFilled {
			f.supply(s, s, map[int]bool{})
		}
	}
}

// supply lets the inputs of a step bring their rows to a step that is filled.
func (f *filler) supply(s, to *plan.Step, seen map[int]bool) {
	for _, in := range s.RowInputs() {
		from, x := f.graph.Steps[in.From], &f.courses[in.From]
		if seen[in.From] {
			continue
		}
		seen[in.From] = true
		switch {
		case x.isNew && x.isEmpty && !x.isFilled && to.NeedsRows:
			if stream := f.sharedStream(from, to); stream != "" {
				f.lost = append(f.lost, Refusal{Step: to.Name, Err: fmt.Errorf("its rows have come from step %q, and the "+
					"new step %q in between gets only those that change from now on", stream, from.Name)})
			}
		case x.isEmpty || x.isFilled:
		case f.letsRowsPass(from):
			x.passes = x.ofTable
			f.supply(from, to, seen)
		case from.HasRows:
			x.emits = f.hasState(from)
		case from.NeedsRows || holdsResults(from) && f.leadsOnlyToTables(in.From):
			f.forced[from.Name] = fmt.Sprintf("the downstream step %q is rebuilt", to.Name)
		case to.NeedsRows && (from.Sink != nil || f.hasContents(from)), holdsResults(from):
			f.lost = append(f.lost, Refusal{Step: to.Name, Err: unlistedError(from), IsFinal: true})
		}
	}
}

// unlistedError returns the error for a step that needs rows which another has emitted and cannot emit again.
func unlistedError(from *plan.Step) error {
	advice := remedy.Say("let that step start empty, with dataflow.Reset and a higher version")
	switch {
	case from.New == nil:
		advice = "run the flow from the beginning with new state"
	case holdsResults(from):
		advice = "run the earlier flow until it no longer holds results back, and change it then"
	case from.PassesRows:
		advice = remedy.Say("use the table before it, or ") + advice
	default:
		advice = remedy.Say("if a Value of its processor has the rows, add the option dataflow.TableRows; otherwise ") +
			advice
	}
	return fmt.Errorf("the step needs all rows of step %q, which cannot list them, and would get only those that "+
		"change from now on; %s", from.Name, advice)
}

// isNeeded reports whether the start needs an attempt for the fill.
func (f *filler) isNeeded() bool {
	for i, x := range f.courses {
		if s := f.graph.Steps[i]; x.emits || x.isFilled && (f.resumes || s.NeedsRows && s.Sink != nil) {
			return true
		}
	}
	return false
}

const isNew = "it is new"

// isNew reports whether the checkpoint has no step of this name, or only one without state where this one has some.
func (f *filler) isNew(s *plan.Step) bool {
	return !f.hasRun(s) || len(f.declared[s.Name]) > 0 && len(schemasOf(f.manifest, s.Name).schemas) == 0
}

// changeOf returns how the definition of a step differs from the checkpoint's, or "".
func (f *filler) changeOf(s *plan.Step, x course) string {
	switch r := f.manifest.Step(s.Name); {
	case isAuxiliary(s) && x.isNew:
		return ""
	case x.isNew:
		return isNew
	case isAuxiliary(s) || f.newVersion(s) != "" || r.Name == "": // an earlier release has stored no records
		return f.newVersion(s)
	case !slices.Equal(r.Inputs, inputsOf(f.graph, s)):
		return "it has other inputs"
	case s.NeedsRows && !r.IsDerived:
		return "it is of another kind"
	}
	return ""
}

func (f *filler) newVersion(s *plan.Step) string {
	if before := f.manifest.Step(s.Name).StepVersion(); before != s.Version {
		if s.VersionOf != "" {
			return fmt.Sprintf("its %s has changed", s.VersionOf)
		}
		return fmt.Sprintf("its version has changed from %d to %d", before, s.Version)
	}
	return ""
}

// unfitState returns why a stored state of a step does not fit, or "".
func (f *filler) unfitState(s *plan.Step) string {
	for _, r := range f.refusals {
		if r.Step == s.Name && r.State != "" {
			return fmt.Sprintf("state %q: %v", r.State, r.Err)
		}
	}
	return ""
}

// drop drops all state of a step, or only its RowStates if it names some: the waiting records of AsOf stay.
func (f *filler) drop(s *plan.Step) {
	for _, name := range f.declared[s.Name] {
		if s.RowStates == nil || slices.Contains(s.RowStates, name) {
			f.dropped[content{step: s.Name, state: name}] = true
		}
	}
}

// hasContents reports whether a step keeps anything of the checkpoint, and hasState whether it keeps entries.
func (f *filler) hasContents(s *plan.Step) bool {
	return slices.ContainsFunc(f.contents[s.Name], func(x content) bool { return !f.refused[x] && !f.dropped[x] })
}

func (f *filler) hasState(s *plan.Step) bool { return s.New != nil && f.hasContents(s) }
