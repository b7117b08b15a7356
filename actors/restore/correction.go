package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Corrections
//
// Invariant: a [plan.Correction] discards no state and refuses no start, with or without DropState. It is made if a
// fill can make it. Otherwise its steps keep their former definitions, and so store their former versions, by which
// all hosts and later starts know.

// A Postponed is a correction that a start does not make.
type Postponed struct {
	*plan.Correction
	Step string // the first that it would change
	Why  string // with the remedy
}

// String says what is wrong, and how to correct it.
func (p Postponed) String() string { return p.Fault + ", because " + p.Why }

// AsStored returns the graph with the definitions of steps that a checkpoint, which may be nil, was taken with.
func AsStored(g *plan.Graph, m *snapshot.Manifest) *plan.Graph {
	return g.Without(correctionsOf(lacking(g, m)))
}

// isFormer reports whether a checkpoint has a step as it was before its correction.
func isFormer(s *plan.Step, m *snapshot.Manifest) bool {
	return s.Former != nil && s.Former.Version != s.Version && s.Former.Version == m.Step(s.Name).StepVersion()
}

// lacking returns the corrections that a checkpoint lacks.
func lacking(g *plan.Graph, m *snapshot.Manifest) (all []Postponed) {
	for _, s := range g.Steps {
		if isFormer(s, m) && !slices.Contains(correctionsOf(all), s.Former.Correction) {
			all = append(all, Postponed{Correction: s.Former.Correction, Step: s.Name})
		}
	}
	return all
}

func correctionsOf(postponed []Postponed) (all []*plan.Correction) {
	for _, p := range postponed {
		all = append(all, p.Correction)
	}
	return all
}

// A corrector decides which corrections a start makes.
type corrector struct {
	graph    *plan.Graph        // with all of them
	manifest *snapshot.Manifest // as it is stored; may be nil
	without  *filler            // of a start that makes none; nil if the checkpoint lacks none, or is final
	made     []Postponed
}

// decide returns the corrections that no fill can make.
func (c *corrector) decide() (postponed []Postponed, err error) {
	all := lacking(c.graph, c.manifest)
	if all == nil || c.manifest.Final {
		for i := range all {
			all[i].Why = "the flow has finished; run it with new state"
		}
		return all, nil
	}
	if c.without, err = c.fillWithout(all); err != nil {
		return nil, err
	}
	for i, p := range all {
		with, err := c.fillWithout(slices.Concat(postponed, all[i+1:]))
		if err != nil {
			return nil, err
		}
		if step := c.obstacle(p.Correction, with); step != "" {
			p.Why = fmt.Sprintf("step %q cannot be rebuilt; %s", step, p.Remedy)
			postponed = append(postponed, p)
		} else {
			c.made = append(c.made, p)
		}
	}
	return postponed, nil
}

func (c *corrector) fillWithout(postponed []Postponed) (*filler, error) {
	compared, err := compare(c.graph.Without(correctionsOf(postponed)), c.manifest)
	if err != nil {
		return nil, err
	}
	return planFill(compared, nil), nil
}

// obstacle returns a step that would lose state or miss rows in a start with a correction, or "".
func (c *corrector) obstacle(correction *plan.Correction, with *filler) string {
	losses, anyway := with.losses(), c.without.losses()
	for i, s := range c.graph.Steps {
		isOfStep := func(r Refusal) bool { return r.Step == s.Name }
		switch x := with.courses[i]; {
		case slices.ContainsFunc(anyway, isOfStep):
		case slices.ContainsFunc(losses, isOfStep),
			isFormer(s, c.manifest) && s.Former.Correction == correction && !s.NeedsRows,
			s.Sink != nil && !x.isFilled && x.why != c.without.courses[i].why:
			return s.Name
		}
	}
	return ""
}

// hasSameKeys reports whether a sink is filled only because of a correction that keeps the keys of its table.
func (c *corrector) hasSameKeys(sink int) bool {
	if c.without == nil || c.without.courses[sink].isFilled {
		return false
	}
	name := c.graph.Steps[sink].Name
	for s := c.graph.Steps[sink]; len(s.Inputs) == 1; {
		s = c.graph.Steps[s.Inputs[0].From]
		if !strings.HasPrefix(s.Name, name+"/") { // a step of the user may compute keys from values
			return false
		}
		if s.Former != nil {
			return s.Former.HasSameKeys && isFormer(s, c.manifest)
		}
	}
	return false
}

// withdraw takes back the corrections before the sinks that have refused their fill, and returns them.
func (c *corrector) withdraw(refusals error) (postponed []Postponed) {
	if joined, ok := refusals.(interface{ Unwrap() []error }); ok {
		for _, err := range joined.Unwrap() {
			postponed = append(postponed, c.withdraw(err)...)
		}
		return postponed
	}
	refusal, ok := errors.AsType[*message.TaskError](refusals)
	if !ok || len(c.made) == 0 || operator.IsUnavailable(refusal) && !operator.IsPermanent(refusal) {
		return nil
	}

	for _, name := range c.without.present.before(refusal.Step, func(string) bool { return false }) {
		former := c.graph.Step(name).Former
		i := slices.IndexFunc(c.made, func(p Postponed) bool {
			return former != nil && p.Correction == former.Correction
		})
		if i >= 0 {
			c.made[i].Why = fmt.Sprintf("step %q refuses the corrected rows: %v", refusal.Step, refusal.Err)
			postponed = append(postponed, c.made[i])
			c.made = slices.Delete(c.made, i, i+1)
		}
	}
	return postponed
}

// checkCorrected asks the sources and sinks as askCheckers does. It postpones the corrections that they refuse.
func (r *Restored) checkCorrected(ctx context.Context, g *plan.Graph, base operator.Trial) (map[string]string, error) {
	differing, err := r.askCheckers(ctx, g, base)
	refused := r.corrector.withdraw(err)
	if refused == nil {
		return differing, err
	}
	r.Postponed = append(r.Postponed, refused...)
	if err := r.compareAndPlan(); err != nil {
		return nil, err
	}
	return r.askCheckers(ctx, g, base)
}

// explainCorrections adds the corrections to the reasons of the changes.
func (r *Restored) explainCorrections() {
	for i := range r.Changes {
		change := &r.Changes[i]
		isOfStep := func(p Postponed) bool { return p.Step == change.Step }
		if j := slices.IndexFunc(r.Postponed, isOfStep); j >= 0 {
			change.Why = cmp.Or(change.Why, r.Postponed[j].String())
		} else if change.Action == Fill && slices.ContainsFunc(r.corrector.made, isOfStep) {
			change.Why = "its result is corrected"
		}
	}
}
