package restore

import (
	"errors"
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A Restored gives the state of a checkpoint to tasks. Without a Manifest the tasks start from the beginning.
type Restored struct {
	Manifest  *snapshot.Manifest // with the current names of steps, and without discarded contents
	Store     *snapshot.Store    // of this host
	Runs      snapshot.Runs
	Elsewhere func(ref snapshot.Ref) ([]byte, error) // reads a segment from another host
	Declared  declarations
	Left      []Refusal // the reasons why contents were discarded
	Changes   []Change  // of all steps of the graph, then of those that it no longer has
	Postponed []Postponed

	findings  findings
	corrector corrector
	compared  *comparison
	dropState bool
	fill      *filler // nil without a checkpoint that has state
}

// New checks that the graph can resume from the manifest, which may be nil. With dropState, it discards the
// contents that the graph cannot take over. Otherwise it returns an [Error] about them.
func New(m *snapshot.Manifest, store *snapshot.Store, g *plan.Graph, dropState bool) (*Restored, error) {
	if m != nil && int(m.KeyGroups) != g.Groups {
		return nil, fmt.Errorf("restore checkpoint %d: it has %d key groups and the flow has %d; "+
			"the number is fixed for the life of the state, so define the flow with WithKeyGroups(%[2]d)",
			m.ID, m.KeyGroups, g.Groups)
	}
	if err := checkPlanner(g, m); err != nil {
		return nil, err
	}
	r := &Restored{Store: store, corrector: corrector{graph: g, manifest: m}, dropState: dropState}
	var err error
	if r.Postponed, err = r.corrector.decide(); err != nil {
		return nil, err
	}
	if err := r.compareAndPlan(); err != nil {
		return nil, err
	}
	return r, nil
}

// compareAndPlan plans a start without the postponed corrections.
func (r *Restored) compareAndPlan() error {
	c, err := compare(r.corrector.graph.Without(correctionsOf(r.Postponed)), r.corrector.manifest)
	if err != nil {
		return err
	}
	c.nameReserved()
	r.Declared, r.compared = c.declared, c
	return r.plan(nil)
}

// plan decides what becomes of each step. Forced has sinks that need a fill, with the reason.
func (r *Restored) plan(forced map[string]string) error {
	c := r.compared
	if c.manifest == nil {
		return nil
	}
	r.Manifest = c.withoutRefused()
	f := &filler{comparison: c, courses: make([]course, len(c.graph.Steps))}
	if !c.manifest.Final { // otherwise there are no rows, and nothing runs
		f = planFill(c, forced)
		r.Manifest, r.fill = f.apply(r.Manifest), f
	}
	r.Left = f.losses()
	r.Changes = f.changes(r.Left, r.mayDiscard)
	r.explainCorrections()

	refusals := slices.DeleteFunc(slices.Clone(r.Left), r.mayDiscard)
	if len(refusals) > 0 { // another attempt would fail in the same way
		return operator.Permanent(&Error{c.manifest.ID, c.firstOfQueries(refusals), r.Changes})
	}
	return nil
}

// ID returns the number of the checkpoint, 0 if there is none.
func (r *Restored) ID() uint64 {
	if r.Manifest == nil {
		return 0
	}
	return r.Manifest.ID
}

// Finished reports whether the flow has read all its input and committed all its output, so that nothing is left to
// run.
func (r *Restored) Finished() bool { return r.Manifest != nil && r.Manifest.Final }

// Step returns the stored state of a step in some key groups, which are in ascending order.
func (r *Restored) Step(name string, groups []int) *storedStep {
	if r.Manifest == nil {
		return &storedStep{}
	}
	s := schemasOf(r.Manifest, name)
	s.runs, s.groups, s.read = r.Runs, groups, r.Read
	return s
}

// Read appends a segment to buf, from this host or another one.
func (r *Restored) Read(ref snapshot.Ref, buf []byte) ([]byte, error) {
	if ref.Store == r.Store.ID() {
		return r.Store.Read(ref, buf)
	}
	b, err := r.Elsewhere(ref)
	if err != nil && !errors.Is(err, message.ErrAbsent) { // the type of the error has not crossed the network
		err = snapshot.Damage{Path: "state directory " + ref.Store, Err: err}
	}
	return append(buf, b...), err
}

// A storedStep gives the stored state of a step to a backend. It is a [state.Restore]. If it has only schemas, the
// backend cannot read entries.
type storedStep struct {
	step    string
	schemas map[string]state.Schema
	runs    snapshot.Runs
	groups  []int // that are read, in ascending order
	read    func(ref snapshot.Ref, buf []byte) ([]byte, error)
}

// schemasOf returns the schemas of a step's states.
func schemasOf(m *snapshot.Manifest, name string) *storedStep {
	s := &storedStep{step: name, schemas: map[string]state.Schema{}}
	for _, t := range m.Tasks {
		for _, st := range t.States {
			if st.Step == name {
				s.schemas[st.State] = state.Schema{
					State: st.State, Key: st.KeySchema, Value: st.ValueSchema, Meaning: st.Meaning,
				}
			}
		}
	}
	return s
}

// Schema returns the stored schema of a state.
func (s *storedStep) Schema(name string) (state.Schema, bool) {
	sc, ok := s.schemas[name]
	return sc, ok
}

// Each calls f with the blocks of a state, group by group.
func (s *storedStep) Each(name string, f func(state.Stored) error) error {
	var buf []byte
	group, entries := -1, 0
	included := func(group int) bool {
		_, found := slices.BinarySearch(s.groups, group)
		return found
	}
	return s.runs.Each(s.step, name, included, func(ref snapshot.Ref, run int) (err error) {
		if buf, err = s.read(ref, buf[:0]); err != nil {
			return err
		}
		if int(ref.KeyGroup) != group {
			group, entries = int(ref.KeyGroup), s.runs.Entries(s.step, name, ref.KeyGroup)
		}
		return f(state.Stored{Group: group, Run: run, Entries: entries, Data: buf})
	})
}

// Cost returns the cost of a step's calls in the checkpoint, if it was slow. Of several subtasks the one with the
// slowest records counts, so that first calls are too small rather than too long.
func (r *Restored) Cost(step string) (cost snapshot.StepCost, ok bool) {
	for _, t := range r.subtasks(step) {
		for _, c := range t.Costs {
			if c.Step == step && (!ok || c.Record > cost.Record) {
				cost, ok = c, true
			}
		}
	}
	return cost, ok
}
