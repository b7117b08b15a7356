package dataflow

import (
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// checkSourceGuarantee calls fail if a source cannot keep the guarantee of the flow.
func (g *Graph) checkSourceGuarantee(s *plan.SourceSpec, guarantee Guarantee, fail func(format string, args ...any)) {
	if guarantee != BestEffort && !operator.IsLossless(s.Source) {
		fail("the source cannot be read again after a failure, so the flow cannot be %v; "+
			"read from a replayable source or define the flow as %v", guarantee, BestEffort)
	}
	r, ok := operator.As[operator.Redeliverer](s.Source)
	if !ok {
		return
	}
	if repeats := r.Redelivery(); g.plan.ExactlyOnce && repeats.DroppedWithin == 0 {
		fail("the source delivers some records again after a failure, so the flow cannot be %v; %s",
			ExactlyOnce, orAtLeastOnce(repeats.Remedy))
	}
	if s.MaxBehind != nil {
		fail(remedy.Say("option MaxBehind") + ": the source delivers some records again, and these would be set " +
			"aside as late; remove the option")
	}
}

// checkExactSink calls fail if a sink cannot be part of an exactly-once flow.
func checkExactSink(sink operator.Sink, fail func(format string, args ...any)) {
	if sink.Delivery() == operator.AtLeastOnce {
		fail("the sink shows records before their checkpoint, so the flow cannot be %v; "+
			"write to a transactional sink or define the flow as %v", ExactlyOnce, AtLeastOnce)
	}
	if r, ok := operator.As[operator.Repeater](sink); ok {
		if repeats, advice := r.Repeats(); repeats {
			fail("the sink sends some records again after a failure, so the flow cannot be %v; %s",
				ExactlyOnce, orAtLeastOnce(advice))
		}
	}
}

// orAtLeastOnce adds the weaker guarantee to the advice of a connector, which may be empty.
func orAtLeastOnce(advice string) string {
	weaken := "define the flow as " + AtLeastOnce.String()
	if advice == "" {
		return weaken
	}
	return advice + ", or " + weaken
}
