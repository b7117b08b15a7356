package dataflow

import (
	"fmt"
	"reflect"
	"time"

	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// WarnIfTiny adds a warning about the step being defined if a duration is not 0 and below a millisecond, as a number
// without a unit is. The argument what names it, such as "the session gap". Connectors use it for their own options.
func (g *Graph) WarnIfTiny(step, what string, d time.Duration) {
	if d != 0 && d.Abs() < time.Millisecond {
		g.mustBeOpen(step)
		g.Warn(step, fmt.Sprintf("%s is only %v"+
			remedy.Say("; a number without a unit counts nanoseconds, so write %d*time.Second if you mean seconds"),
			what, d, d))
	}
}

// warnOfWindows warns of tiny durations in the windows of the stream at a port.
func warnOfWindows(in port, s window.Spec) {
	step := in.g.plan.Steps[in.step].Name // the one that takes the windows does not exist yet
	in.g.WarnIfTiny(step, "the size of the windows", s.Size)
	if s.Slide != s.Size {
		in.g.WarnIfTiny(step, "the slide of the windows", s.Slide)
	}
	in.g.WarnIfTiny(step, "the session gap", s.Gap)
	in.g.WarnIfTiny(step, "the offset of the windows", s.Offset)
	in.g.WarnIfTiny(step, "the allowed lateness", s.Lateness)
}

// warnOfReading warns of tiny durations in the options of a source.
func (g *Graph) warnOfReading(s *plan.Step, ahead time.Duration) {
	g.WarnIfTiny(s.Name, "the disorder", s.Source.Disorder)
	g.WarnIfTiny(s.Name, "option Idle", s.Source.Idle)
	g.WarnIfTiny(s.Name, "option MaxAhead", ahead)
	g.WarnIfTiny(s.Name, "option MaxDrift", max(0, s.Source.Drift))
	if d := s.Source.MaxBehind; d != nil {
		g.WarnIfTiny(s.Name, "option MaxBehind", *d)
	}
	if d := s.Source.Advance; d != nil {
		g.WarnIfTiny(s.Name, "option Advance", *d)
	}
}

// warnOfDefinition warns of tiny goals, and of parameters that are meant to be flags but are none.
func (f *Flow) warnOfDefinition(g *Graph) {
	first := len(g.plan.Warnings)
	g.WarnIfTiny("", "the goal for latency", f.goals.Latency)
	g.WarnIfTiny("", "the goal for recovery", f.goals.Recovery)
	for i := first; i < len(g.plan.Warnings); i++ {
		g.plan.Warnings[i].At = f.goals.at
	}
	if f.params.Kind() != reflect.Struct {
		return
	}
	for p := range f.params.Fields() {
		flag := p.Tag.Get("flag")
		if !p.IsExported() && flag != "-" && flag+p.Tag.Get("help")+p.Tag.Get("default") != "" {
			g.warn("", f.at, fmt.Sprintf("the parameter %s is not exported, so it has neither a flag nor a default; "+
				"begin its name with a capital letter", p.Name))
		}
	}
}
