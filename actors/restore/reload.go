package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A reload brings back the rows of a step that has [plan.Step.Reloads] and another version. An [operator.Rereader]
// notices the step's renewal, and reads the table again. An [operator.Rewinder] loses its positions.
type reload struct {
	source   *plan.Step
	steps    []string          // from the one with the rows back to the source
	rewinder operator.Rewinder // nil for a Rereader
}

// reloadOf returns the reload of a step, or nil if it needs none or can have none.
func (f *filler) reloadOf(s *plan.Step) *reload {
	if s == nil || !s.Reloads || f.manifest.Final || f.isNew(s) || f.newVersion(s) == "" || f.gone[s.Name] != nil {
		return nil
	}
	r, isShared := &reload{source: s, steps: []string{s.Name}}, false
	for len(r.source.Inputs) == 1 {
		from := r.source.Inputs[0].From
		isShared = isShared || consumers(f.graph, from) > 1
		r.source = f.graph.Steps[from]
		r.steps = append(r.steps, r.source.Name)
	}
	if _, ok := operator.As[operator.Rereader](r.source.End()); ok {
		return r
	}
	r.rewinder, _ = operator.As[operator.Rewinder](r.source.End())
	if r.rewinder == nil || isShared { // other steps would get the records twice
		return nil
	}
	return r
}

// consumers returns the number of inputs that come from a step.
func consumers(g *plan.Graph, step int) (n int) {
	for _, s := range g.Steps {
		for _, in := range s.Inputs {
			if in.From == step {
				n++
			}
		}
	}
	return n
}

// withoutReloads returns the refusals that are not about rows which a source reads again.
func (f *filler) withoutReloads(all []Refusal) (left []Refusal) {
	for _, r := range all {
		if err := f.gone[r.Step]; err != nil {
			r.Err = fmt.Errorf("%w: %w; to read the rows that are left, %s", r.Err, err, remedy.Say(remedy.StartAnew))
		}
		s := f.graph.Step(r.Step)
		if f.reloadOf(s) != nil {
			left = append(left, f.repeats(r.Step)...)
			continue
		}
		if s != nil && s.Reloads {
			r.Err = fmt.Errorf("%w. With -drop-state alone, the table is not read again: it starts empty, and so do "+
				"the results that depend on it", r.Err)
		}
		left = append(left, r)
	}
	return left
}

// repeats refuses the steps that have passed the updates of a reloaded table on for good. They may have no entries
// whose loss would be refused.
func (f *filler) repeats(table string) (all []Refusal) {
	for i, s := range f.graph.Steps {
		x := f.courses[i]
		appends := x.isEmpty && !s.NeedsRows && !s.PassesRows && !s.HasRows && s.StreamInputs == 0
		if appends && !x.isNew && slices.Contains(f.present.before(s.Name, func(string) bool { return false }), table) {
			all = append(all, Refusal{Step: s.Name, Err: fmt.Errorf("the upstream step %q is read again, so this one "+
				"would emit all rows a second time; write them to a table with a new name", table)})
		}
	}
	return all
}

// rewinds returns the reloads whose sources lose their positions.
func (f *filler) rewinds() (all []*reload) {
	for _, s := range f.graph.Steps {
		if r := f.reloadOf(s); r != nil && r.rewinder != nil {
			all = append(all, r)
		}
	}
	return all
}

// rewind removes the source's positions from a task, and the watermarks by which its rows would be late.
func (r *reload) rewind(t *snapshot.TaskSnapshot) {
	t.Splits = slices.DeleteFunc(t.Splits, func(s snapshot.SplitOffset) bool { return s.Step == r.source.Name })
	forgetWatermarks(t, r.steps)
}

// checkRewinds asks the sources that would lose their positions whether they still have their input. It plans the start
// again without the reloads that cannot be done.
func (r *Restored) checkRewinds(ctx context.Context) (unanswered error) {
	if r.fill == nil {
		return nil
	}
	c := r.compared
	for _, x := range r.fill.rewinds() {
		positions := message.CommittedOf(c.manifest.SplitsOf(x.source.Name))
		err := operator.Call(func() error { return x.rewinder.CheckRewind(ctx, positions) })
		if operator.IsUnavailable(err) && !operator.IsPermanent(err) {
			unanswered = errors.Join(unanswered, checkError(c.graph, x.source, err))
		} else if err != nil {
			c.gone[x.steps[0]] = x.source.Conceal(err)
		}
	}
	if unanswered != nil || len(c.gone) == 0 {
		return unanswered
	}
	return r.plan(nil)
}
