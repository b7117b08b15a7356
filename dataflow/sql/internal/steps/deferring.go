package steps

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/invariants"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A load reaches the keys of a join or a group at random. Large state then misses the CPU's caches, or memory, for each
// row, and each checkpoint writes all of it again. So while no result can be seen, such a step puts its input into a
// backlog, and applies that one key group at a time, like a grace hash join.
//
// Invariant: at a barrier, no row has a negative sum among the applied records, as this step and the next ones require.
// Insertions cannot break that. A key group that has applied a retraction since the last barrier applies its whole
// backlog, which may have the insertion.

// backlogLimits returns the number of entries from which a subtask defers its input, and the records that may wait for
// each. The latter bounds the backlog of a step that stores far less than it receives.
func backlogLimits() (minEntries, perEntry int) {
	if invariants.Enabled {
		return 1, 64
	}
	return 16 << 10, 32
}

// deferredIf is [visited], for a step that defers its input during loads if defers is set.
func deferredIf(defers bool, opts []dataflow.Option) []dataflow.Option {
	if !defers {
		return visited(opts)
	}
	return append(visited(opts), func(s *plan.Step) {
		inner := s.New
		s.New = func() operator.Operator { return &deferring{visiting: inner().(*visiting)} }
	})
}

// deferring is the operator of a step with a backlog.
type deferring struct {
	*visiting
	backlog  backlog
	mayDefer bool
	// isOpen says that records have been deferred since the last barrier.
	isOpen bool
	groups []deferredGroup
	next   int // the index among the owned key groups at which CatchUp goes on
}

type deferredGroup struct {
	waiting      int  // records that this operator has put into the backlog
	hasRetracted bool // since the last barrier
}

// OpenState implements [operator.Stateful].
func (o *deferring) OpenState(b *state.Backend) error {
	if err := o.visiting.OpenState(b); err != nil {
		return err
	}
	return o.backlog.openState(b)
}

// Open implements [operator.Opener].
func (o *deferring) Open(rt *operator.Runtime) error {
	if err := o.visiting.Open(rt); err != nil {
		return err
	}
	o.groups = make([]deferredGroup, rt.State.Groups())
	return o.backlog.openState(rt.State)
}

// Defer implements [operator.Deferrer].
func (o *deferring) Defer(may bool) { o.mayDefer = may }

func (o *deferring) hasBacklog() bool { return o.isOpen || o.backlog.chunks.Len() > 0 }

func (o *deferring) groupOf(hash uint64) int { return state.GroupOf(hash, uint64(len(o.groups))) }

// Process implements [operator.Operator].
func (o *deferring) Process(port int, in operator.Batch, out operator.Outbox) error {
	if !o.mayDefer && !o.hasBacklog() {
		return o.visiting.Process(port, in, out)
	}
	b, entries := in.(*keyedBatch), o.rt.State.Entries()-o.backlog.chunks.Len()
	minEntries, perEntry := backlogLimits()
	if !o.mayDefer || entries < minEntries {
		return o.apply(port, b, out)
	}

	o.isOpen = true
	o.screen(port, b)
	limit := entries * perEntry / len(o.rt.State.Owned())
	for i, key := range b.Keys {
		g := o.groupOf(b.Hashes[i])
		o.backlog.add(g, port, key, b.Values[i])
		o.groups[g].waiting++
		if o.groups[g].waiting > limit {
			if err := o.drain(g, out); err != nil {
				return err
			}
		}
	}
	b.Release()
	return nil
}

func (o *deferring) apply(port int, b *keyedBatch, out operator.Outbox) error {
	for i, c := range b.Values {
		if c.Weight < 0 {
			o.groups[o.groupOf(b.Hashes[i])].hasRetracted = true
		}
	}
	return o.visiting.Process(port, b, out)
}

func (o *deferring) drain(group int, out operator.Outbox) error {
	o.groups[group].waiting = 0
	r := &o.v.runs
	return o.backlog.drain(group, r, func() error {
		if slices.ContainsFunc(r.records, func(x runRecord) bool { return x.Weight < 0 }) {
			o.groups[group].hasRetracted = true
		}
		return o.visit(draining, r.keys, out)
	})
}

// CatchUp implements [operator.Deferrer]. It settles the keys of a group while they are still in memory.
func (o *deferring) CatchUp(out operator.Outbox) (more bool, err error) {
	owned := o.rt.State.Owned()
	if !o.hasBacklog() || o.next == len(owned) {
		o.next, o.v.runs = 0, runs{}
		return false, nil
	}
	others, bytes := len(o.v.changed), o.v.bytes
	if err := o.drain(owned[o.next], out); err != nil {
		return false, err
	}
	o.next++
	keys := slices.Clone(o.v.changed[others:])
	o.v.changed, o.v.bytes = o.v.changed[:others], bytes
	return true, o.visit(settling, keys, out)
}

// Barrier implements [operator.Barrierer].
func (o *deferring) Barrier(out operator.Outbox) error {
	if err := o.dropFlawed(o, out); err != nil {
		return err
	}
	if !o.mayDefer && !o.hasBacklog() {
		return o.visiting.Barrier(out)
	}
	for _, g := range o.rt.State.Owned() {
		if o.groups[g].hasRetracted {
			if err := o.drain(g, out); err != nil {
				return err
			}
		}
		o.backlog.seal(g)
		o.groups[g].hasRetracted = false
	}
	o.isOpen, o.v.runs = false, runs{}
	return o.visiting.Barrier(out)
}
