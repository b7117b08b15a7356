package task

import (
	"cmp"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/actors/internal/probe"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/peek"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// probes are the places at which a stage shows its records to observers.
type probes struct {
	subtask   int
	tap       *probe.Point
	tapsInput bool       // the step is a sink, or has no output
	late      *probe.Bin // nil before the first late record
	failures  []bool     // by output port: its records are failures; nil before the first batch on a later port
}

func (t *Task) newProbes(step *plan.Step) probes {
	return probes{subtask: t.subtask, tap: t.env.Taps.Point(step.Name), tapsInput: peek.ShowsInput(step)}
}

// hasConsumer reports whether a step gets the records of an output port, which may be -1.
func (s *stage) hasConsumer(port int) bool {
	return port >= 0 && port < len(s.outputs) && len(s.outputs[port]) > 0
}

// Late implements [operator.Witness].
func (s *stage) Late(b operator.Batch, i, port int) {
	if s.late == nil {
		s.late = s.env.Drops.Bin(s.step.Name, message.Late)
	}
	if !s.late.Takes() {
		return
	}

	r, watermark := peek.RecordOf(b, i), s.watermark
	if keyed, ok := b.(interface{ KeyHashes() []uint64 }); ok {
		watermark = s.groups.Watermark(keyed.KeyHashes()[i], watermark)
	}
	reason := "it came after the end of event time"
	if watermark < operator.MaxTimestamp {
		reason = fmt.Sprintf("it came %v behind the watermark %s", watermark.Time().Sub(r.At.Time()),
			timeText(watermark))
	}
	s.late.Add(message.Dropped{Record: r, Subtask: s.subtask, Reason: reason, IsDiverted: s.hasConsumer(port)})
}

func timeText(t operator.Timestamp) string { return t.Time().Format(time.RFC3339Nano) }

// keepDropped keeps as many of the last n records of a batch as the bin of a kind takes. Port is their output port.
func (s *stage) keepDropped(kind message.DropKind, n, port int, record func(i int) message.Dropped) {
	bin := s.env.Drops.Bin(s.step.Name, kind)
	for i := max(0, n-probe.KeptDrops); i < n && bin.Takes(); i++ {
		r := record(i)
		r.Subtask, r.IsDiverted = s.subtask, s.hasConsumer(port)
		bin.Add(r)
	}
}

// keepFailures keeps records of a batch for a later output port, if they are those that a function has refused.
func (s *stage) keepFailures(port int, b operator.Batch) {
	if s.failures == nil {
		for port := range s.step.Outputs {
			s.failures = append(s.failures, s.step.Outputs[port] != nil && peek.HasFailures(s.step, port))
		}
	}
	if port >= len(s.failures) || !s.failures[port] {
		return
	}
	s.keepDropped(message.Refused, b.Len(), port, func(i int) (r message.Dropped) {
		r.Record, r.Reason = peek.Failure(b, i)
		return r
	})
}

// keepBehind keeps records that a source has set aside by [plan.SourceSpec.MaxBehind].
func (s *stage) keepBehind(b operator.Batch) {
	s.keepDropped(message.Late, b.Len(), plan.LatePort, func(i int) message.Dropped {
		r := peek.RecordOf(b, i)
		reason := fmt.Sprintf("it came more than %v behind a record of %s in its split", *s.step.Source.MaxBehind,
			timeText(r.At))
		r.At = operator.MinTimestamp // the batch has the time of that other record
		return message.Dropped{Record: r, Reason: reason}
	})
}

// keepUnreadable keeps pieces of a split that are not records.
func (s *stage) keepUnreadable(split string, letters []operator.DeadLetter) {
	port := -1
	if s.step.Source.OnError == plan.Keep {
		port = 1
	}
	s.keepDropped(message.Unreadable, len(letters), port, func(i int) message.Dropped {
		l := &letters[i]
		origin := fmt.Sprintf("%s, offset %d", cmp.Or(l.Place, split), l.Offset)
		if l.Line > 0 {
			origin = fmt.Sprintf("%s, line %d", cmp.Or(l.Place, split), l.Line)
		}
		return message.Dropped{Record: peek.Letter(l), Reason: l.Error, Origin: origin}
	})
}
