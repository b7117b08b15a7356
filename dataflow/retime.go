package dataflow

import (
	"fmt"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/steps"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Retime gives each record the event time of(v). A zero time, or one outside the years 1678
// to 2261, fails the flow.
//
// If the records have no event times yet, Retime is like [EventTime] for records that must
// be parsed first: a record is on time if it is older than the latest one of its split by
// at most disorder, and [Idle] and [MaxDrift] of the source apply. For that, the step runs
// in the tasks of its source, and has its parallelism. So do the steps in between, which may
// be [Map], [Filter], [FilterMap], [FlatMap], [TryMap], [Branch] and [Lookup]. A split holds
// the watermark back until one of its records has reached Retime.
//
// If the records have event times, a record that was on time stays so if its new time is at
// most disorder before its old one. The watermark falls behind by disorder.
func Retime[T any](
	s Stream[T], name string, of func(T) time.Time, disorder time.Duration, opts ...Option,
) Stream[T] {
	s.g.Need(name, "function", of)
	out := step(s.port, name, plan.Retime, "retime", func(*operator.Pool[T]) operator.Operator {
		return steps.Retime((*operator.Records[T])(nil), func(v unsafe.Pointer) time.Time { return of(*(*T)(v)) })
	}, opts)
	setUpRetime(s.port, out.step, disorder)
	return out
}

// setUpRetime makes step i, which reads from a port, delay the watermark or determine that of its source.
//
//go:noinline
func setUpRetime(in port, i int, disorder time.Duration) {
	g := in.g
	s := g.plan.Steps[i]
	g.WarnIfTiny(s.Name, "the disorder", disorder)
	switch {
	case disorder < 0:
		g.Fail(s.Name, fmt.Errorf("the event times are out of order by up to %v; want 0 or more", disorder))
	case len(untimedAt(in)) == 0:
		s.Delay = disorder
	default:
		g.failIf(s.Name, g.stampSource(s, disorder))
	}
}

// stampSource chains a Retime step to its source, which has no event times, and gives that its watermarks.
func (g *Graph) stampSource(retime *plan.Step, disorder time.Duration) error {
	var path []*plan.Step
	s := retime
	for s.Source == nil {
		isRecordwise := s == retime || s.Has(plan.Recordwise)
		in := s.Inputs[0]
		if !isRecordwise || len(s.Inputs) > 1 || in.Partitioning != plan.Forward ||
			in.Port > 0 && g.plan.Steps[in.From].Source != nil {
			return fmt.Errorf("its records have no event times, and at step %q they lose their splits, which have "+
				"the watermarks; put Retime before that step, or read the source with dataflow.EventTime", s.Name)
		}
		path, s = append(path, s), g.plan.Steps[in.From]
	}
	if by := s.Source.StampedBy; by != "" {
		return fmt.Errorf("step %q sets the event times of source %q already; use the output of that step, "+
			"or read the source twice", by, s.Name)
	}

	for _, step := range path {
		if step.Parallelism != 0 && step.Parallelism != s.Parallelism {
			return fmt.Errorf("step %q has the parallelism %d, but must run in the tasks of source %q; set "+
				"dataflow.ReadParallelism there instead", step.Name, step.Parallelism, s.Name)
		}
		step.Parallelism = s.Parallelism
	}
	s.Source.EventTime, s.Source.Disorder, s.Source.StampedBy = true, disorder, retime.Name
	return nil
}
