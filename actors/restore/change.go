package restore

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A Change says what a start does with a step.
type Change struct {
	Step   string
	Action Action
	Why    string // "" for a step that the change does not concern
}

// An Action is the kind of a [Change].
type Action string

// The actions.
const (
	Keep   Action = "keep"   // the step goes on, with its state if it has any
	Add    Action = "add"    // it is new, and gets only what comes from now on
	Fill   Action = "fill"   // it starts empty, and gets the stored rows of its tables
	Reread Action = "reread" // it starts empty, and its source reads its rows again
	Reset  Action = "reset"  // it loses state, which nothing rebuilds
	Remove Action = "remove" // the flow no longer has it, and its state is dropped
	Refuse Action = "refuse" // the flow does not start
)

// Text returns the action for people. The constants are released as values in JSON.
func (a Action) Text() string {
	if a == Fill {
		return "backfill"
	}
	return string(a)
}

// losses returns the refusals that are left when the fill has rebuilt what it can. State that follows from the rows of
// others is no loss, also in a step that has been removed. But no one has asked for its rebuild, so that must not break
// the updates of a sink that appends.
func (f *filler) losses() (left []Refusal) {
	for _, r := range f.refusals {
		switch s := f.graph.Step(r.Step); {
		case s == nil && f.isDispensable(r.Step):
			continue
		case s == nil || r.State == "":
		case s.NeedsRows || s.PassesRows && f.dropped[content{step: r.Step, state: r.State}]:
			sink := f.unfilledSink(slices.Index(f.graph.Steps, s))
			if sink == "" || f.newVersion(s) != "" {
				continue
			}
			r.Err = fmt.Errorf("%w; the step can be rebuilt, but step %q would not get its new rows: "+
				remedy.Say("give that dataflow.Fill, or accept it with another dataflow.Version of this step"),
				r.Err, sink)
		}
		left = append(left, r)
	}
	return append(left, f.withoutReloads(f.lost)...)
}

// unfilledSink returns a sink that has had the updates of a step, and does not get the rows of its rebuild, or "".
func (f *filler) unfilledSink(step int) string {
	isBehind := map[int]bool{step: true}
	for i, s := range f.graph.Steps {
		x := f.courses[i]
		if !slices.ContainsFunc(s.RowInputs(), func(in plan.Input) bool {
			return isBehind[in.From] && f.courses[in.From].breaks
		}) {
			continue
		}
		isBehind[i] = true
		if s.Sink != nil && !x.isFilled && !x.isNew {
			return s.Name
		}
	}
	return ""
}

// changes returns what the start does with each step.
func (f *filler) changes(losses []Refusal, mayDiscard func(Refusal) bool) (all []Change) {
	for i, s := range f.graph.Steps {
		x, action := f.courses[i], Keep
		switch {
		case x.isFilled && f.isNeeded():
			action = Fill
		case x.isNew:
			action = Add
		case f.reloadOf(s) != nil:
			action = Reread
		case x.isEmpty:
			action = Reset
		}
		if x.why == isNew && action == Add || isAuxiliary(s) {
			x.why = ""
		} else if action == Fill && s.StreamInputs > 0 {
			x.why += "; records that are older than a stored row get that row, too"
		}
		all = append(all, Change{s.Name, action, x.why})
	}
	for _, name := range slices.Sorted(maps.Keys(f.contents)) {
		if f.graph.Step(name) == nil {
			all = append(all, Change{Step: name, Action: Remove})
		}
	}

	for _, r := range losses {
		i := slices.IndexFunc(all, func(c Change) bool { return c.Step == r.Step })
		if i < 0 {
			continue
		}
		c := &all[i]
		if !mayDiscard(r) {
			c.Action = Refuse
		} else if c.Action == Keep {
			c.Action = Reset
		}
		if c.Why == "" || r.IsFinal {
			c.Why = r.Err.Error()
		}
	}
	return all
}

// apply returns the manifest that the tasks restore: without the state that is dropped, and with the records of the
// steps as they are now.
func (f *filler) apply(m *snapshot.Manifest) *snapshot.Manifest {
	m = editCopy(m, func(t *snapshot.TaskSnapshot) {
		t.States = slices.DeleteFunc(t.States, func(s snapshot.StateSnapshot) bool {
			return f.dropped[content{step: s.Step, state: s.State}]
		})
	})
	for _, r := range f.rewinds() {
		m = editCopy(m, r.rewind)
	}
	if steps := f.rewired(); steps != nil {
		m = editCopy(m, func(t *snapshot.TaskSnapshot) { forgetWatermarks(t, steps) })
	}
	m.Steps = recordsOf(f.graph)
	id, isNeeded := newID(), f.isNeeded()
	for i := range m.Steps {
		r, x, before := &m.Steps[i], f.courses[i], f.manifest.Step(m.Steps[i].Name)
		r.Renewal = before.Renewal
		if x.isEmpty || x.isLossy && f.graph.Steps[i].Reloads { // a sum that keeps some state must not be recounted
			r.Renewal = newID()
		}
		r.Passes = isNeeded && x.passes
		switch {
		case f.resumes:
			r.Fill, r.Unsent = before.Fill, before.Unsent
			if !x.emits { // the steps that it has filled are gone
				r.Unsent = nil
			}
		case isNeeded && x.isFilled:
			r.Fill, r.IsFirst = id, true
		case before.IsLast: // the sink may have yet to commit it
			r.Fill, r.IsLast = before.Fill, true
		}
		if x.emits && !f.resumes {
			r.Unsent = state.AllGroups(f.graph.Groups)
		}
	}
	f.continueLoads(m)
	return m
}

// rewired returns the steps that have no state, and get their records from other steps than before. Like new steps,
// they take their event time from these. The watermark of a former input could make all their records late.
func (f *filler) rewired() (steps []string) {
	isRewired := make([]bool, len(f.graph.Steps))
	for i, s := range f.graph.Steps { // each comes after its inputs
		if s.New == nil || f.hasState(s) || len(f.declared[s.Name]) > 0 && !f.courses[i].isEmpty {
			continue
		}
		r := f.manifest.Step(s.Name)
		isRewired[i] = r.Name != "" && !slices.Equal(r.Inputs, inputsOf(f.graph, s)) ||
			slices.ContainsFunc(s.Inputs, func(in plan.Input) bool { return isRewired[in.From] })
		if isRewired[i] {
			steps = append(steps, s.Name)
		}
	}
	return steps
}

// newID returns a positive int64 that no earlier start has used, even one from the same checkpoint.
func newID() uint64 { return rand.Uint64()>>1 | 1 }
