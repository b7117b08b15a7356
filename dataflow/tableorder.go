package dataflow

import (
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A table that is made of others takes their updates as they arrive. One input may be far ahead of another, so an
// update for 10:05 may have a row that is made of one from 10:50. That does not matter for the rows at a checkpoint,
// but it does for a step that orders the updates by their event times. This file finds such steps.

// An updateOrder describes the updates of a table.
type updateOrder int

const (
	anyTime     updateOrder = iota // they have no event times
	fromInOrder                    // they come from steps with InOrder
	asArrived                      // they are in the order of their input
)

// orderTables gives InOrder to the tables that later steps need in the order of event time, or warns of them.
func (g *Graph) orderTables() {
	o := tableOrders{g, map[orderQuestion]updateOrder{}}
	for i, s := range g.plan.Steps {
		p := g.processors[i]
		for port, in := range s.Inputs {
			if isAsOf := s.Verb == plan.AsOf && port == 1; isAsOf || p != nil && p.Holds(port) {
				o.need(orderQuestion{in.From, isAsOf}, s)
			}
		}
	}
}

type tableOrders struct {
	*Graph
	known map[orderQuestion]updateOrder
}

type orderQuestion struct {
	step int
	// ofRows says that rows must be those of their times. Otherwise only the updates of a row must keep their order.
	ofRows bool
}

// need returns the order of a step's output, after it has done what it can to make that the order of event time.
func (o tableOrders) need(q orderQuestion, by *plan.Step) (result updateOrder) {
	if result, ok := o.known[q]; ok {
		return result
	}
	defer func() { o.known[q] = result }()

	s, p := o.plan.Steps[q.step], o.processors[q.step]
	isOfTables, isInOrder := p != nil && p.RowHashes != nil, p != nil && p.Held != nil
	switch {
	case !hasTimedSource(o.Graph, q.step):
		return anyTime
	case isInOrder && !isOfTables:
		return fromInOrder
	case s.Source != nil:
		return asArrived
	case !isOfTables && (s.MakesOrder || s.NeedsOrder):
		if q.ofRows && o.mayMixTimes(q.step) {
			o.warnOrder(s, by)
		}
		return asArrived
	}

	timed := 0
	for _, in := range s.RecordInputs() {
		of := o.need(orderQuestion{in.From, q.ofRows}, by)
		result = max(result, of)
		if of != anyTime {
			timed++
		}
	}
	switch {
	case !isOfTables || isInOrder || s.AnyOrder:
	case result == fromInOrder: // the updates wait for a watermark already
		o.putInOrder(q.step)
	case s.Verb != plan.JoinTables || timed > 1:
		o.warnOrder(s, by)
	}
	return result
}

// mayMixTimes reports whether a step without InOrder may make a row of records that are later than the update.
func (o tableOrders) mayMixTimes(step int) bool {
	s := o.plan.Steps[step]
	switch {
	case s.Verb == plan.WindowTable:
		return true
	case s.AnyOrder || s.Has(plan.KeepsTimes):
		return false
	case s.Verb != plan.Upsert:
		return true
	}
	// A row of Upsert is of one record. It stays too long if an older record follows, which the flow says may happen.
	return slices.ContainsFunc(o.plan.Sources(step), func(from *plan.Step) bool { return from.Source.Disorder > 0 })
}

func (o tableOrders) warnOrder(s, by *plan.Step) {
	if s.Verb == plan.MatchRows { // it has the options of the step behind it
		return
	}
	cause, remedy := "takes its input as it arrives", "give it the option dataflow.InOrder, or dataflow.AnyOrder if "+
		"that is the order of event time"
	switch p := o.processors[slices.Index(o.plan.Steps, s)]; {
	case p != nil && p.RowHashes != nil: // sorted inputs are not in order once they meet
		remedy = "give the option dataflow.InOrder to it, and to the tables that it is made of"
	case s.PassesRows:
		cause, remedy = "leaves out versions of rows", "use the table before it"
	case s.Verb == plan.WindowTable:
		cause, remedy = "gives all revisions of a window one event time", "use Upsert on the results of Aggregate"
	}
	w := plan.Warning{Step: by.Name, At: by.At, Text: fmt.Sprintf("it needs a table in the order of event time, but "+
		"step %q (%v) %s, so records may get rows of other times; %s", s.Name, s.At, cause, remedy)}
	if !slices.Contains(o.plan.Warnings, w) {
		o.plan.Warnings = append(o.plan.Warnings, w)
	}
}

// putInOrder gives the option InOrder to a step that has been added.
func (g *Graph) putInOrder(step int) {
	s := g.plan.Steps[step]
	InOrder()(s)
	g.processors[step].Held = g.applyInOrder(s)
}
