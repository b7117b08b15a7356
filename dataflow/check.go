package dataflow

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/internal/nearmiss"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// build checks the complete graph and returns it.
func (g *Graph) build(guarantee Guarantee) (*plan.Graph, error) {
	for i, s := range g.plan.Steps {
		g.failWithoutDeadLetters(i, s)
		g.checkConnector(s, guarantee)
	}
	g.checkResources()
	g.checkAliases()
	g.checkRemoved()
	g.passAliasesToHeld()
	if len(g.errs) == 0 { // a broken graph would give misleading messages
		g.orderTables()
		g.checkEventTimes()
		g.plan.MarkCompleteness()
		g.warnOfRawJoins()
		g.warnHeldRows()
		g.warnUnconsumed()
		g.warnNearMisses()
		g.warnKeyedCopies()
		g.markSecrets()
	}
	if len(g.plan.Steps) == 0 && len(g.errs) == 0 {
		g.errs = append(g.errs, fmt.Errorf("flow %q has no steps", g.plan.Flow))
	}

	g.built = true
	if err := g.buildError(); err != nil {
		return nil, err
	}
	return g.plan, nil
}

// buildError returns all recorded mistakes as one error, or nil if there are none.
func (g *Graph) buildError() error {
	if len(g.errs) == 0 {
		return nil
	}
	return fmt.Errorf("build flow %q:\n%w", g.plan.Flow, errors.Join(g.errs...))
}

// checkAliases records aliases that are invalid, the name of another step, or used by two
// steps.
func (g *Graph) checkAliases() {
	owners := map[string]string{}
	for _, s := range g.plan.Steps {
		for _, alias := range s.Aliases {
			err := process.CheckName(alias)
			at, isStep := g.byName[alias]

			switch owner, twice := owners[alias]; {
			case err != nil:
			case isStep:
				err = fmt.Errorf("it is the name of the step at %s", at)
			case twice:
				err = fmt.Errorf("step %q has the same alias", owner)
			}

			if err != nil {
				g.errs = append(g.errs, &BuildError{s.Name, s.At, fmt.Errorf("alias %q: %w", alias, err)})
			}
			owners[alias] = s.Name
		}
	}
}

// consumed reports whether a step reads the given output port.
func (g *Graph) consumed(step, port int) bool {
	isOutput := func(in plan.Input) bool { return in.From == step && in.Port == port }
	return slices.ContainsFunc(g.plan.Steps, func(s *plan.Step) bool { return slices.ContainsFunc(s.Inputs, isOutput) })
}

// warnUnconsumed adds warnings about streams that no step reads. The last s.Spare outputs of
// a step may stay unread, for example its late records.
func (g *Graph) warnUnconsumed() {
	for i, s := range g.plan.Steps {
		wanted := len(s.Outputs) - s.Spare
		for port := range wanted {
			switch {
			case g.consumed(i, port):
			case wanted == 1:
				g.warn(s.Name, s.At, "no step consumes its records; write them to a sink, or remove the step")
			default:
				g.warn(s.Name, s.At, fmt.Sprintf("no step consumes the records of its output %d", port))
			}
		}
	}
}

// warnNearMisses adds warnings about optional methods of sources and sinks that will never be called.
func (g *Graph) warnNearMisses() {
	for _, s := range g.plan.Steps {
		role := operator.RoleSink
		if s.Source != nil {
			role = operator.RoleSource
		}
		for _, w := range role.NearMisses(s.End()) {
			g.warn(s.Name, s.At, w)
		}
	}
}

// warnIfNearMiss adds a warning if a value almost implements an optional interface.
func (g *Graph) warnIfNearMiss(step string, value any, optional reflect.Type) {
	if w := nearmiss.Explain(reflect.TypeOf(value), optional); w != "" {
		g.Warn(step, w)
	}
}

// warnKeyedCopies adds warnings about keys of broadcast records. All copies of a record have the
// same key, unless a step in between can tell its subtasks apart.
func (g *Graph) warnKeyedCopies() {
	copied := make([]bool, len(g.plan.Steps)) // the output has each record once for each subtask
	for i, s := range g.plan.Steps {
		for _, in := range s.RecordInputs() {
			from := g.plan.Steps[in.From]
			switch {
			case in.Partitioning == plan.Broadcast:
				copied[i] = copied[i] || s.Parallelism != 1
			case in.Partitioning != plan.Hash:
				copied[i] = copied[i] || copied[in.From]
			case copied[in.From]:
				copied[in.From] = false // warn once
				g.warn(from.Name, from.At, "its input is broadcast, so each key gets its records once for each "+
					"subtask; remove Broadcast, or use Lookup for a table that all keys need")
			}
		}
	}
}

// checkResources records sinks that write to the same location, and sources that read the
// output of a sink of the same flow.
func (g *Graph) checkResources() {
	writers := map[string]*plan.Step{}
	for _, s := range g.plan.Steps {
		if s.Sink == nil {
			continue
		}
		sink, ok := operator.As[operator.ResourceWriter](s.Sink)
		if !ok || sink.Resource() == "" {
			continue
		}

		to := sink.Resource()
		if other := writers[to]; other != nil {
			g.errs = append(g.errs, &BuildError{s.Name, s.At, fmt.Errorf(
				"sink %q (%v) also writes to %s; give each sink its own path", other.Name, other.At, to)})
		}

		writers[to] = s
		g.checkReaders(s, to)
	}
}

// checkReaders records the sources that read the location that a sink writes to.
func (g *Graph) checkReaders(sink *plan.Step, to string) {
	for _, s := range g.plan.Steps {
		if s.Source == nil || s.Source.Source == nil {
			continue
		}
		if r, ok := operator.As[operator.ResourceReader](s.Source.Source); ok && r.Reads(to) {
			g.errs = append(g.errs, &BuildError{sink.Name, sink.At, fmt.Errorf(
				"source %q (%v) reads what the sink writes to %s; write somewhere else",
				s.Name, s.At, to)})
		}
	}
}

// failWithoutDeadLetters sets the policy [Fail] for a source whose dead letters no step
// reads, because its bad input would be lost. The index of the step is i.
func (g *Graph) failWithoutDeadLetters(i int, s *plan.Step) {
	if s.Source != nil && s.Source.OnError == plan.Keep && !g.consumed(i, 1) {
		s.Source.OnError = plan.Fail
	}
}

// checkConnector records options and guarantees that the source or sink of a step does
// not support.
func (g *Graph) checkConnector(s *plan.Step, guarantee Guarantee) {
	fail := func(format string, args ...any) {
		g.errs = append(g.errs, &BuildError{s.Name, s.At, fmt.Errorf(format, args...)})
	}
	if s.Source != nil {
		g.checkReadOptions(s, fail)
	}

	if s.Sink == nil && s.OnRefused != plan.Fail {
		g.warn(s.Name, s.At, "option OnRefused does nothing, because the step is no sink; see OnError and TryMap")
	} else if s.OnRefused == plan.Keep {
		g.warn(s.Name, s.At, "option OnRefused cannot send records to a stream, so they end the flow; use Drop, "+
			"or set such records aside with TryMap before the sink")
	}

	if s.Source != nil && s.Source.Source != nil {
		g.checkSourceGuarantee(s.Source, guarantee, fail)
	}
	if s.Sink != nil && g.plan.ExactlyOnce {
		checkExactSink(s.Sink, fail)
	}
}

// checkReadOptions calls fail for the options of a source that do not fit it or each other.
func (g *Graph) checkReadOptions(s *plan.Step, fail func(format string, args ...any)) {
	src := s.Source
	if src.Disorder < 0 {
		fail("the event times are out of order by up to %v; want 0 or more", src.Disorder)
	}
	if src.Idle != 0 && !src.EventTime {
		g.warn(s.Name, s.At, "option Idle does nothing without EventTime")
	}
	if src.Advance != nil && !src.EventTime {
		fail("option Advance: the source's records have no event times; add dataflow.EventTime")
	}
	if src.Advance != nil && src.Source != nil && src.Source.Grows() {
		if p, ok := operator.As[operator.Poller](src.Source); !ok || !p.Polls() {
			fail("option Advance: the source does not say when a split is at its end; leave the option out" +
				remedy.Say(", or make the source an operator.Poller"))
		}
	}
	if src.MaxBehind != nil && (!src.EventTime || src.StampedBy != "") {
		fail("option MaxBehind: the source's records have no event times; add dataflow.EventTime, and if they " +
			"must be parsed first, read them with a function such as file.ReadFunc")
	}
	if src.Preload && src.Source != nil && src.Source.Grows() {
		if c, ok := operator.As[operator.Catcher](src.Source); !ok || !c.CatchesUp() {
			fail(remedy.Say("option Preload: the source grows") + " and does not say when it has caught up, so the " +
				"other sources would wait forever; " +
				remedy.Say("preload a source that ends, or make this one an operator.Catcher"))
		}
	}
}

// checkEventTimes records steps that need event times and read from a source without
// them.
func (g *Graph) checkEventTimes() {
	untimed := make([]map[int]bool, len(g.plan.Steps))
	for i, s := range g.plan.Steps {
		untimed[i] = g.untimedSources(i, untimed)
		if !s.ByEventTime {
			continue
		}

		for _, source := range slices.Sorted(maps.Keys(untimed[i])) {
			from := g.plan.Steps[source]
			g.errs = append(g.errs, &BuildError{s.Name, s.At, fmt.Errorf(
				"the step needs event times, and the records of source %q (%v) have none; read "+
					"the source with dataflow.EventTime, and if its records must be parsed first, with a "+
					"function such as file.ReadFunc, or set the times with dataflow.Retime", from.Name, from.At)})
		}
		untimed[i] = nil // report each source only at the first step
	}
}

// untimedSources returns the sources from which step i gets records without event times.
// Earlier has the results for the steps before it.
func (g *Graph) untimedSources(i int, earlier []map[int]bool) map[int]bool {
	s, sources := g.plan.Steps[i], map[int]bool{}
	if s.Verb == plan.Retime {
		return nil
	}
	if s.Source != nil && (!s.Source.EventTime || s.Source.StampedBy != "") {
		sources[i] = true
	}
	hasTimedInput := false
	for _, in := range s.RecordInputs() {
		maps.Copy(sources, earlier[in.From])
		hasTimedInput = hasTimedInput || len(earlier[in.From]) == 0
	}
	if hasTimedInput && takesUntimed(s) {
		maps.DeleteFunc(sources, func(source int, _ bool) bool { return g.plan.Steps[source].Source.Preload })
	}
	return sources
}

// takesUntimed reports whether a step with several inputs can use one as reference data, whose
// event times do not matter.
func takesUntimed(s *plan.Step) bool {
	return s.TakesUntimed || s.Has(plan.TakesReference) || !s.ByEventTime && s.Has(plan.Joins)
}

// untimedAt returns the sources from which the records at a port have no event times.
func untimedAt(p port) map[int]bool {
	if p.g == nil {
		return nil
	}
	untimed := make([]map[int]bool, p.step+1)
	for i := range untimed {
		untimed[i] = p.g.untimedSources(i, untimed)
	}
	return untimed[p.step]
}
