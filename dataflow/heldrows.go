package dataflow

import (
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/plan"
)

// The watermark of a source that grows stays behind its latest records, also at the end of a preload. A step that waits
// for watermarks holds these records, and a later step that does not wait goes on without them. Releasing them early
// would make records late that are within the source's disorder, so that an old version could replace a newer row for
// good. The flow gets a warning instead.

// warnHeldRows warns of steps that use reference data while an earlier step may hold its latest records.
func (g *Graph) warnHeldRows() {
	for i, s := range g.plan.Steps {
		src := s.Source
		if src != nil && src.EventTime && src.Source.Grows() && (src.Preload || src.Idle > 0 && src.Advance == nil) {
			g.warnHeldRowsOf(i)
		}
	}
}

// warnHeldRowsOf follows the records of one source through the graph.
func (g *Graph) warnHeldRowsOf(source int) {
	from := g.plan.Steps[source]
	holders := make([]*plan.Step, len(g.plan.Steps)) // by step: the first one up to it that holds the records
	for i, s := range g.plan.Steps {
		sources := g.plan.Sources(i)
		if !slices.Contains(sources, from) {
			if s.SharesTable && holders[s.Inputs[1].From] != nil {
				g.warnHeld(from, holders[s.Inputs[1].From], s)
			}
			continue
		}
		isMixed := slices.ContainsFunc(sources, func(other *plan.Step) bool { return !other.Source.Preload })
		if isMixed && len(sources) > 1 && (g.waitsForWatermark(i) || s.ByEventTime && s.Revises) {
			continue // the records of the other sources wait, too, or their results are corrected
		}
		for _, in := range s.RecordInputs() {
			if holders[i] == nil {
				holders[i] = holders[in.From]
			}
		}
		mindsOrder := s.Has(plan.TakesReference) || s.NeedsOrder && !s.AnyOrder
		switch {
		case holders[i] == nil && g.waitsForWatermark(i):
			holders[i] = s
		case holders[i] != nil && from.Source.Preload && isMixed && mindsOrder:
			g.warnHeld(from, holders[i], s)
			holders[i] = nil
		}
	}
}

// waitsForWatermark reports whether a step emits the results of a record only when the watermark has passed it.
func (g *Graph) waitsForWatermark(step int) bool {
	if p := g.processors[step]; p != nil {
		return p.Held != nil
	}
	s := g.plan.Steps[step]
	return s.ByEventTime && s.Verb != plan.AggregateEarly
}

func (g *Graph) warnHeld(source, holder, reader *plan.Step) {
	when, remedy := "although the source is preloaded", "give this step the option dataflow.InOrder"
	switch {
	case !source.Source.Preload:
		when, remedy = "while the source is idle", "give the source dataflow.Advance"
	case reader.SharesTable:
		remedy = "join with dataflow.AsOf"
	case !slices.Contains(reader.Takes, inOrder):
		remedy = "put dataflow.Sort before this step"
	}
	if source.Source.Idle == 0 && source.Source.Advance == nil {
		remedy += " and read the source with dataflow.Idle"
	}
	text := fmt.Sprintf("it misses the latest records of source %q %s, because step %q (%v) holds them until the "+
		"watermark has passed them; %s, or pass them on without InOrder, Expire and windows",
		source.Name, when, holder.Name, holder.At, remedy)
	g.plan.Warnings = append(g.plan.Warnings, plan.Warning{Step: reader.Name, At: reader.At, Text: text})
}
