package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A CommitGroup has the outputs that one call of an [operator.GroupCommitter] commits.
type CommitGroup []operator.Output

// IsGrouped reports whether a sink is committed in a [CommitGroup] instead of token by token.
func IsGrouped(sink operator.Sink) bool {
	_, ok := operator.As[operator.GroupCommitter](sink)
	return ok
}

// CommitGroups returns the groups of a flow's sinks with their outputs in a checkpoint.
func CommitGroups(g *plan.Graph, m *snapshot.Manifest, store StoreCheck) (groups []CommitGroup) {
	named, verify := map[string]int{}, verifierOf(g, m, store)
	for _, s := range g.Steps {
		sink, ok := operator.As[operator.GroupCommitter](s.Sink)
		if !ok {
			continue
		}
		previous, _ := previousOutput(m, s.Name)
		o := operator.Output{
			Step: s.Name, Sink: sink, Tokens: m.TokensOf(s.Name), Previous: previous, Fill: FillOf(m, s.Name),
			IsHeld: isHeld(m.Step(s.Name)), MayQueue: m.HasQueued(s.Name), Verify: verify,
		}
		if i := slices.IndexFunc(m.Progress, func(p snapshot.Progress) bool { return p.Step == s.Name }); i >= 0 {
			o.Progress = m.Progress[i].Data
		}
		var name string
		if member, ok := operator.As[operator.GroupMember](s.Sink); ok {
			name = member.CommitGroup()
		}
		if i, ok := named[name]; ok && name != "" {
			groups[i] = append(groups[i], o)
			continue
		}
		named[name] = len(groups)
		groups = append(groups, CommitGroup{o})
	}
	return groups
}

func isHeld(sink snapshot.StepRecord) bool {
	return sink.IsIncomplete || sink.Fill != 0 && !sink.IsLast
}

// HasWork reports whether there is anything to commit: tokens, or a part of a fill.
func (c CommitGroup) HasWork() bool {
	return slices.ContainsFunc(c, func(o operator.Output) bool { return len(o.Tokens) > 0 || o.Fill.ID != 0 })
}

// HasEmptyTable reports whether the sink of a table has a complete result, but has never had a row. It has had no call
// then, and its target may still have rows from before the flow.
func (c CommitGroup) HasEmptyTable(g *plan.Graph) bool {
	isEmpty := func(o operator.Output) bool { return g.Step(o.Step).NeedsRows && o.Previous == 0 && !o.IsHeld }
	return slices.ContainsFunc(c, isEmpty)
}

// Commit commits the outputs of a checkpoint.
func (c CommitGroup) Commit(ctx context.Context, g *plan.Graph, checkpoint uint64) *message.TaskError {
	err := operator.Call(func() error { return c[0].Sink.CommitAll(ctx, checkpoint, c) })
	if err == nil {
		return nil
	}
	for _, o := range c {
		err = g.Step(o.Step).Conceal(err)
	}
	return &message.TaskError{
		Flow: g.Flow, Step: c[0].Step, Kind: message.KindOf(err, message.Sink),
		Err: fmt.Errorf("commit checkpoint %d: %w", checkpoint, err),
	}
}

// ProgressOf returns how far the sinks have come with the tokens of a checkpoint, which may be nil.
func ProgressOf(g *plan.Graph, m *snapshot.Manifest) (all []snapshot.Progress) {
	for _, s := range g.Steps {
		sink, ok := operator.As[operator.Progressor](s.Sink)
		if !ok || !m.HasTokens(s.Name) {
			continue
		}
		var data []byte
		if operator.Call(func() error { data = sink.Progress(); return nil }) == nil && len(data) > 0 {
			all = append(all, snapshot.Progress{Step: s.Name, Data: data})
		}
	}
	return all
}

// OutputsUpTo returns the field PreviousOutputs of the checkpoint that follows m, which may be nil. A step that has
// another name than in m begins anew, because its destination may know it by its name.
func OutputsUpTo(g *plan.Graph, m *snapshot.Manifest) (outputs []snapshot.PreviousOutput) {
	for _, s := range g.Steps {
		if !IsGrouped(s.Sink) {
			continue
		}
		latest, isKnown := previousOutput(m, s.Name)
		if isKnown && m.HasTokens(s.Name) {
			latest = m.ID
		}
		outputs = append(outputs, snapshot.PreviousOutput{Step: s.Name, Checkpoint: latest})
	}
	return outputs
}

// PreviousOutput returns [operator.Output.Previous] of a step in a checkpoint.
func PreviousOutput(m *snapshot.Manifest, step string) uint64 {
	checkpoint, _ := previousOutput(m, step)
	return checkpoint
}

func previousOutput(m *snapshot.Manifest, step string) (checkpoint uint64, ok bool) {
	if m != nil {
		for _, o := range m.PreviousOutputs {
			if o.Step == step {
				return o.Checkpoint, true
			}
		}
	}
	return 0, false
}
