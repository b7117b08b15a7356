package dataflowtest

import (
	"slices"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// EitherAhead declares that the output must not depend on which input is read ahead of
// the other, apart from its order. See [Operator2].
func (s *Script2[A, B]) EitherAhead() *Script2[A, B] { s.eitherAhead = true; return s }

// playAhead plays a script with each input ahead of the other.
func (p *player) playAhead(t *testing.T, events []event, isStrict bool) {
	t.Helper()
	for input, name := range []string{"left", "right"} {
		t.Run("with the "+name+" input ahead", func(t *testing.T) {
			t.Helper()
			m, err := p.newHarness(nil)
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range m.outputs {
				r.anyOrder = true
			}

			switch err := m.playAll(calls(ahead(events, input), false)); {
			case err == nil:
			case isStrict || !hasLate(events) && !slices.ContainsFunc(m.nodes, dependsOnOrder):
				t.Error(err)
			default:
				t.Logf("warning: the output depends on which input is read faster; "+
					"to make that an error, call EitherAhead of the script\n%v", err)
			}
		})
	}
}

// ahead returns the events with the records of one input as early as they can be. Records keep
// their order, and pass no pause or barrier. Late records stay where they are.
func ahead(events []event, input int) (all []event) {
	var passed []event
	watermark := operator.MinTimestamp
	for _, e := range events {
		switch {
		case e.barrier || e.wait != 0 || e.input == input && e.at < watermark:
			all, passed = append(append(all, passed...), e), nil
		case e.input == input:
			all = append(all, e)
		default:
			passed = append(passed, e)
			watermark = e.raise(watermark)
		}
	}
	return append(all, passed...)
}

// raise returns the watermark after the event.
func (e event) raise(watermark operator.Timestamp) operator.Timestamp {
	if e.put != nil || e.barrier || e.wait != 0 {
		return watermark
	}
	return max(watermark, e.watermark)
}

func hasLate(events []event) bool {
	watermark := operator.MinTimestamp
	return slices.ContainsFunc(events, func(e event) bool {
		watermark = e.raise(watermark)
		return e.put != nil && e.at < watermark
	})
}

// dependsOnOrder reports whether a step may emit other records if its input comes in another order.
// A union counts as one, because the steps behind it take its order for that of one input.
func dependsOnOrder(n *node) bool {
	s := n.step
	return s.NeedsOrder && !s.AnyOrder || s.MakesOrder || s.Verb == plan.Union
}
