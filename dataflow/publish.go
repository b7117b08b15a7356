package dataflow

import (
	"errors"
	"reflect"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/internal/steps"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// EarlyResults lets [Serve], [Latest] or the sink of a table show rows while their sources are still loading. These
// rows may be incomplete or wrong. The option suits the plain copy of a large table, which then needs neither state for
// the rows that wait nor one large transaction.
func EarlyResults() Option { return func(s *plan.Step) { s.IsEarly = true } }

// Publish returns the updates of a table for the sink with the given name, which keeps a copy of the table. It is for
// authors of connectors. With the updates of each commit, the copy is the result for a state that the sources have
// had: during a load or a backfill there are none, and then the whole difference follows.
//
// The sink needs the option [Fill], and must be the only step that reads the stream. Publish adds the steps name/held,
// whose state has the updates that wait, and name/held/key. They follow the sink's [Alias] and [EarlyResults].
func Publish[K comparable, V any](t Table[K, V], name string) Stream[Update[K, V]] {
	g := t.updates.g
	g.mustBeOpen(name)
	if err := errors.Join(checkState[K]("key"), checkState[V]("row")); err != nil {
		g.Warn(name, "the sink shows partial results during a load, because its rows cannot be stored: "+err.Error())
		return t.updates
	}
	pool := operator.NewPool[Update[K, V]]()
	at := addHeld(t.byKey(name+heldSuffix+"/key"), name, pool, func(passes bool) operator.Operator {
		return steps.Hold(pool, t.hash, passes)
	})
	return Stream[Update[K, V]]{at, pool}
}

const heldSuffix = "/held"

//go:noinline
func addHeld(keyed port, sink string, out operator.Shape, new func(passes bool) operator.Operator) port {
	g := keyed.g
	if len(g.errs) == 0 && g.keepsKeys(g.plan.Steps[keyed.step]) {
		keyed.partitioning = plan.Kept
	}
	s := &plan.Step{
		Name: sink + heldSuffix, Verb: plan.Hold, Kind: "hold", Outputs: []operator.Shape{out},
		Parallelism: parallelismOf(keyed), Publishes: true, PassesRows: true,
	}
	s.New = func() operator.Operator { return new(s.IsEarly || s.IsBehindPublisher || !s.MayBeIncomplete) }
	return port{g: g, step: g.add(s, []port{keyed}, nil)}
}

// keepsKeys reports whether the updates to which a step gives their keys are known to be in the subtasks of these keys.
func (g *Graph) keepsKeys(keyBy *plan.Step) bool {
	s := g.plan.Steps[keyBy.Inputs[0].From]
	for s.Verb == plan.MapRows {
		s = g.plan.Steps[s.Inputs[0].From]
	}
	isVerb := s.Upserts || s.NeedsRows || s.Publishes || s.Verb == plan.Fold
	if !s.HasRows || !isVerb {
		return false
	}
	in := s.Inputs[0]
	return keyTypeOf(g.plan.Steps[in.From].Outputs[in.Port]) == keyTypeOf(keyBy.Outputs[0])
}

func keyTypeOf(keyed operator.Shape) reflect.Type {
	b := keyed.New()
	defer b.Release()
	return operator.ViewOf(b).Key.Reflect()
}

// passAliasesToHeld renames the steps of [Publish] together with their sinks.
func (g *Graph) passAliasesToHeld() {
	for _, s := range g.plan.Steps {
		if s.Verb != plan.Hold {
			continue
		}
		if sink := g.plan.Step(strings.TrimSuffix(s.Name, heldSuffix)); sink != nil {
			for _, old := range sink.Aliases {
				s.Aliases = append(s.Aliases, old+heldSuffix)
			}
		}
	}
}

// warnOfRawJoins adds warnings about sinks that append the updates of a join as they come.
func (g *Graph) warnOfRawJoins() {
	joins := make([]string, len(g.plan.Steps)) // whose intermediate rows reach each step
	for i, s := range g.plan.Steps {
		for _, in := range s.DependentInputs() {
			if joins[in.From] != "" {
				joins[i] = joins[in.From]
			}
		}
		switch {
		case s.Verb == plan.JoinTables || s.Verb == plan.JoinOn:
			joins[i] = s.Name
		case s.Publishes || s.Verb == plan.LatestAtEnd:
			joins[i] = ""
		case s.Sink != nil && joins[i] != "" && !s.NeedsRows && !s.IsEarly:
			g.warn(s.Name, s.At, "it gets each update of the join \""+joins[i]+"\", also for rows that were never "+
				"in the sources together; pass the updates through Latest with AtBarrier, or accept that with "+
				"EarlyResults")
		}
	}
}
