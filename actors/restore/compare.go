package restore

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A comparison compares the contents of a checkpoint with the steps of a graph, before any of the steps runs.
type comparison struct {
	graph    *plan.Graph
	manifest *snapshot.Manifest   // with the current names of steps; nil if there is no checkpoint
	contents map[string][]content // of the manifest, by step
	refusals []Refusal
	refused  map[content]bool // the contents that the refusals are about
	declared declarations
	retyped  map[string]bool  // steps whose stored values have another type, which may lack fields
	gone     map[string]error // why a source cannot read the rows of a step again
}

// declarations are the names of the states that each step opens.
type declarations map[string][]string

// A content is a part of the contents that a checkpoint has of a step.
type content struct {
	step  string
	kind  contentKind
	state string // the name, if it is a state
}

type contentKind int

const (
	keyedState contentKind = iota
	positions              // in the splits of a source
	output                 // prepared by a sink
)

// compare compares a graph with a manifest, which may be nil.
func compare(g *plan.Graph, m *snapshot.Manifest) (*comparison, error) {
	c := &comparison{
		graph: g, refused: map[content]bool{}, declared: declarations{}, retyped: map[string]bool{},
		gone: map[string]error{},
	}
	if m != nil {
		c.manifest = c.renameSteps(c.withoutSettledOutput(m))
		c.contents = contentsOf(c.manifest)
		c.refuseOrphans()
	}
	for _, s := range g.Steps {
		if err := c.compareStep(s); err != nil {
			return nil, &message.TaskError{Flow: g.Flow, Step: s.Name, Kind: message.State, Err: err}
		}
	}
	return c, nil
}

// refuse records a refusal and the contents that it is about.
func (c *comparison) refuse(r Refusal, contents ...content) {
	c.refusals = append(c.refusals, r)
	for _, content := range contents {
		c.refused[content] = true
	}
}

// renameSteps returns the manifest with the current names of steps that it has under an alias.
func (c *comparison) renameSteps(m *snapshot.Manifest) *snapshot.Manifest {
	names, stored := map[string]string{}, contentsOf(m)
	for _, s := range c.graph.Steps {
		found := len(stored[s.Name]) > 0
		for _, alias := range s.Aliases {
			contents := stored[alias]
			if found && len(contents) > 0 {
				c.refuse(Refusal{Step: s.Name, Err: fmt.Errorf("the checkpoint holds %s under its alias %q, "+
					"and the same under another of its names; it cannot take over both",
					describe(contents), alias)}, contents...)
			}
			if !found {
				names[alias] = s.Name
			}
			found = found || len(contents) > 0
		}
	}

	current := func(step string) string { return cmp.Or(names[step], step) }
	renamed := editCopy(m, func(t *snapshot.TaskSnapshot) {
		for i := range t.Steps {
			t.Steps[i] = current(t.Steps[i])
		}
		for i := range t.Splits {
			t.Splits[i].Step = current(t.Splits[i].Step)
		}
		for i := range t.Commits {
			t.Commits[i].Step = current(t.Commits[i].Step)
		}
		for i := range t.States {
			t.States[i].Step = current(t.States[i].Step)
		}
	})
	renamed.Steps = slices.Clone(m.Steps)
	for i := range renamed.Steps {
		r := &renamed.Steps[i]
		r.Name, r.Inputs = current(r.Name), slices.Clone(r.Inputs)
		for j := range r.Inputs {
			r.Inputs[j].Step = current(r.Inputs[j].Step)
		}
	}
	return renamed
}

// editCopy returns a copy of a manifest in which f has changed each task.
func editCopy(m *snapshot.Manifest, f func(*snapshot.TaskSnapshot)) *snapshot.Manifest {
	next := *m
	next.Tasks = slices.Clone(m.Tasks)
	for i := range next.Tasks {
		t := &next.Tasks[i]
		t.Steps, t.Splits = slices.Clone(t.Steps), slices.Clone(t.Splits)
		t.Commits, t.States = slices.Clone(t.Commits), slices.Clone(t.States)
		f(t)
	}
	return &next
}

// contentsOf lists the contents of a manifest by step. It omits states without entries.
func contentsOf(m *snapshot.Manifest) map[string][]content {
	all := map[string][]content{}
	add := func(c content) {
		if !slices.Contains(all[c.step], c) {
			all[c.step] = append(all[c.step], c)
		}
	}
	for _, t := range m.Tasks {
		for _, s := range t.States {
			if len(s.Segments) > 0 {
				add(content{step: s.Step, state: s.State})
			}
		}
		for _, s := range t.Splits {
			add(content{step: s.Step, kind: positions})
		}
		for _, c := range t.Commits {
			add(content{step: c.Step, kind: output})
		}
	}
	return all
}

// refuseOrphans refuses the contents of steps that are gone, or that are no longer sources or sinks. A step whose
// segments are all empty has no state to lose.
func (c *comparison) refuseOrphans() {
	for _, name := range slices.Sorted(maps.Keys(c.contents)) {
		contents, s := c.contents[name], c.graph.Step(name)
		if s == nil {
			orphans := slices.DeleteFunc(slices.Clone(contents), func(x content) bool {
				return c.refused[x] || x.state != "" && !mayHaveEntries(c.manifest, name)
			})
			advice := remedy.Say("if the step has another name now, give it dataflow.Alias(%q)")
			if slices.Contains(orphans, content{step: name, kind: positions}) {
				advice = remedy.Say("if the step has another name now, give it dataflow.ReadAlias(%q)")
			}
			if len(orphans) > 0 {
				c.refuse(Refusal{Step: name, Err: fmt.Errorf("the flow no longer has the step; the "+
					"checkpoint holds %s; "+advice, describe(orphans), name)}, orphans...)
			}
			continue
		}

		c.checkTokens(s)
		for _, x := range contents {
			if x.kind == positions && s.Source == nil || x.kind == output && s.Sink == nil {
				c.refuse(Refusal{Step: name, Err: fmt.Errorf("the step is now a %s; the checkpoint holds %s",
					s.Kind, describe([]content{x}))}, x)
			}
		}
	}
}

// checkTokens refuses prepared output that the sink of a step cannot commit.
func (c *comparison) checkTokens(s *plan.Step) {
	sink, ok := operator.As[operator.TokenChecker](s.Sink)
	if c.refuseQueued(s) || !ok {
		return
	}
	for _, token := range c.manifest.TokensOf(s.Name) {
		if err := operator.Call(func() error { return sink.CheckToken(token) }); err != nil {
			c.refuse(Refusal{Step: s.Name, Err: err}, content{step: s.Name, kind: output})
			return
		}
	}
}

// describe returns contents in words.
func describe(contents []content) string {
	var words []string
	for _, c := range contents {
		switch c.kind {
		case keyedState:
			words = append(words, fmt.Sprintf("its state %q", c.state))
		case positions:
			words = append(words, "how far it has read its input")
		case output:
			words = append(words, "output that may be uncommitted")
		}
	}
	return strings.Join(words, " and ")
}

// compareStep opens the states of a step and compares them with the stored ones.
func (c *comparison) compareStep(s *plan.Step) error {
	cfg := state.Config{Step: s.Name, Groups: c.graph.Groups}
	refused := map[string]error{}
	if c.manifest != nil {
		cfg.Restore = schemasOf(c.manifest, s.Name)
		cfg.Refused = func(state string, err error) { refused[state] = err }
	}
	b := state.NewBackend(cfg)
	if err := OpenStates(s, b); err != nil {
		return err
	}
	for _, schema := range b.Schemas() {
		c.declared[s.Name] = append(c.declared[s.Name], schema.State)
	}

	for _, name := range slices.Sorted(maps.Keys(refused)) {
		var contents []content
		for _, related := range b.Related(name) {
			contents = append(contents, content{step: s.Name, state: related})
		}
		c.refuse(Refusal{Step: s.Name, State: name, Err: refused[name]}, contents...)
	}
	if c.manifest == nil {
		return nil
	}

	c.retyped[s.Name] = slices.ContainsFunc(b.Schemas(), func(now state.Schema) bool {
		stored, ok := cfg.Restore.Schema(now.State)
		return ok && stored.Value != now.Value
	})
	if err := c.checkPositions(s); err != nil {
		c.refuse(Refusal{Step: s.Name, Err: err}, content{step: s.Name, kind: positions})
	}
	for _, x := range c.contents[s.Name] {
		if x.kind == keyedState && !slices.Contains(c.declared[s.Name], x.state) {
			c.refuse(Refusal{Step: s.Name, State: x.state, Err: errors.New("the step no longer has it")}, x)
		}
	}
	return nil
}

// checkPositions asks a source whether it can resume from its stored splits.
func (c *comparison) checkPositions(s *plan.Step) error {
	if s.Source == nil {
		return nil
	}
	r, ok := operator.As[operator.Resumer](s.Source.Source)
	splits := message.CommittedOf(c.manifest.SplitsOf(s.Name))
	if !ok || len(splits) == 0 {
		return nil
	}
	return operator.Call(func() error { return r.Resumes(splits) })
}

// OpenStates opens the states of a step in an operator that never runs.
func OpenStates(s *plan.Step, b *state.Backend) error {
	if s.New == nil {
		return nil
	}
	return operator.Call(func() error {
		if op, ok := s.New().(operator.Stateful); ok {
			return op.OpenState(b)
		}
		return nil
	})
}

// withoutRefused returns the manifest without refused contents, and without states that no step opens, which have no
// entries.
func (c *comparison) withoutRefused() *snapshot.Manifest {
	if c.manifest == nil {
		return nil
	}
	return editCopy(c.manifest, func(t *snapshot.TaskSnapshot) {
		t.Splits = slices.DeleteFunc(t.Splits, func(s snapshot.SplitOffset) bool {
			return c.refused[content{step: s.Step, kind: positions}]
		})
		for i, s := range t.Splits {
			t.Splits[i].Done = s.Done && (c.manifest.Final || !c.isEndless(s.Step))
		}
		t.Commits = slices.DeleteFunc(t.Commits, func(p snapshot.PendingCommit) bool {
			return c.refused[content{step: p.Step, kind: output}]
		})
		t.States = slices.DeleteFunc(t.States, func(s snapshot.StateSnapshot) bool {
			return c.refused[content{step: s.Step, state: s.State}] || !slices.Contains(c.declared[s.Step], s.State)
		})
	})
}

// isEndless reports whether a step is a source whose splits cannot end. A checkpoint has such a split as finished if
// its reader took a closed connection for the end.
func (c *comparison) isEndless(step string) bool {
	s := c.graph.Step(step)
	return s != nil && s.Source != nil && operator.IsEndless(s.Source.Source)
}

// An Error says why a flow cannot resume from a checkpoint: it lists the contents that the flow cannot take over.
type Error struct {
	Checkpoint uint64
	Refusals   []Refusal
	Changes    []Change // as in Restored
}

// A Refusal says why a flow cannot take over the contents of a step. The flow discards them if its configuration has
// DropState, unless the refusal is final.
type Refusal struct {
	Step    string
	State   string // "" if the refusal is not about a state
	Err     error
	IsFinal bool
}

// Error names the step and the state.
func (r Refusal) Error() string {
	if r.State == "" {
		return fmt.Sprintf("step %q: %v", r.Step, r.Err)
	}
	return fmt.Sprintf("step %q: state %q: %v", r.Step, r.State, r.Err)
}

// Unwrap returns the cause.
func (r Refusal) Unwrap() error { return r.Err }

// Error lists all refusals.
func (e *Error) Error() string {
	if len(e.Refusals) == 1 {
		return fmt.Sprintf("restore checkpoint %d: %v", e.Checkpoint, e.Refusals[0])
	}
	text := fmt.Sprintf("restore checkpoint %d: the flow cannot resume from it:", e.Checkpoint)
	for _, r := range e.Refusals {
		text += "\n  " + r.Error()
	}
	return text
}

// Unwrap returns the refusals.
func (e *Error) Unwrap() []error {
	errs := make([]error, len(e.Refusals))
	for i, r := range e.Refusals {
		errs[i] = r
	}
	return errs
}

// firstOfQueries leaves one refusal for the steps of each query of a script, whose names agree up to a slash: the others
// follow from it. A step that still exists says best what has changed. Refusals of positions and output stay.
func (c *comparison) firstOfQueries(all []Refusal) (first []Refusal) {
	if !slices.ContainsFunc(c.graph.Steps, func(s *plan.Step) bool { return s.VersionOf != "" }) {
		return all
	}
	index := map[string]int{}
	for _, r := range all {
		query, _, isPart := strings.Cut(r.Step, "/")
		switch i, isListed := index[query]; {
		case !isPart, c.refused[content{step: r.Step, kind: positions}],
			c.refused[content{step: r.Step, kind: output}]:
			first = append(first, r)
		case !isListed:
			index[query], first = len(first), append(first, r)
		case !first[i].IsFinal && (r.IsFinal || c.graph.Step(first[i].Step) == nil && c.graph.Step(r.Step) != nil):
			first[i] = r
		}
	}
	return first
}

// nameReserved adds to the refusal of a source's positions what its service keeps for them.
func (c *comparison) nameReserved() {
	named := map[string]bool{}
	for i, r := range c.refusals {
		if named[r.Step] || !c.refused[content{step: r.Step, kind: positions}] {
			continue
		}
		named[r.Step] = true
		var reserved []string
		for _, s := range c.manifest.SplitsOf(r.Step) {
			if s.Reserved != "" && !slices.Contains(reserved, s.Reserved) {
				reserved = append(reserved, s.Reserved)
			}
		}
		if len(reserved) > 0 {
			c.refusals[i].Err = fmt.Errorf("%w; without the step's position nothing releases %s", r.Err,
				strings.Join(reserved, ", nor "))
		}
	}
}

// hasRun reports whether a step has taken part in the checkpoint, under any of its names.
func (c *comparison) hasRun(s *plan.Step) bool {
	return len(c.contents[s.Name]) > 0 || slices.ContainsFunc(c.manifest.Tasks, func(t snapshot.TaskSnapshot) bool {
		return slices.ContainsFunc(t.Steps, func(name string) bool {
			return name == s.Name || slices.Contains(s.Aliases, name)
		})
	})
}
