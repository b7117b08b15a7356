// Package peek (engine only; do not import) shows the records and the keyed state of a step as text, without changing
// them. The engine uses it for taps, dropped records and reads of state, of running tasks and of checkpoints alike.
//
// Values are JSON of at most 4 KiB, with unexported fields, and without those that are tagged flyball:"secret".
package peek

import (
	"reflect"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A Step says what can be shown of a step. It is safe for concurrent use.
type Step struct {
	Name string
	// Stream has the records that the step emits on its first port, or those that it takes; see [ShowsInput].
	Stream *Stream
	// Keys are those of the step's state; nil if it has none.
	Keys *Keys
	// StateStep is the step whose state has the keys of Stream: this one, the next with state, or "".
	StateStep string
}

// Steps describes the steps of a graph, in its order.
func Steps(g *plan.Graph) []*Step {
	all := make([]*Step, len(g.Steps))
	for i, s := range g.Steps {
		all[i] = &Step{Name: s.Name}
		var in *Keys
		if len(s.Inputs) > 0 {
			in = keysOf(g.Steps[s.Inputs[0].From], s.Inputs[0].Port)
		}
		if in != nil && hasState(s) {
			all[i].Keys = in
		}
		if ShowsInput(s) {
			all[i].Stream = newStream(g.Steps[s.Inputs[0].From], s.Inputs[0].Port, nil)
		} else {
			all[i].Stream = newStream(s, 0, in)
		}
	}

	for i, s := range all {
		if s.Keys != nil && s.Stream.Keys == s.Keys {
			s.StateStep = s.Name
			continue
		}
		takesKeys := func(in plan.Input) bool { return in.From == i && in.Port == 0 }
		for next := range all {
			if s.StateStep == "" && all[next].Keys != nil && slices.ContainsFunc(g.Steps[next].Inputs, takesKeys) &&
				s.Stream.view.Key != nil {
				s.StateStep = all[next].Name
			}
		}
	}
	return all
}

// ShowsInput reports whether the stream of a step is its input, because it is a sink or has no output.
func ShowsInput(s *plan.Step) bool { return s.Sink != nil || len(s.Outputs) == 0 }

// viewOf returns the view of the batches of an output port.
func viewOf(s *plan.Step, port int) operator.View {
	b := s.Outputs[port].New()
	defer b.Release()
	return operator.ViewOf(b)
}

// keysOf returns the keys of an output port, or nil if it has none.
func keysOf(s *plan.Step, port int) *Keys {
	view := viewOf(s, port)
	if view.Key == nil {
		return nil
	}
	return newKeys(view.Key.Reflect(), reflect.ValueOf(s.KeyHash))
}

// hasState reports whether the operator of a step opens a table that is shown.
func hasState(s *plan.Step) bool {
	if s.New == nil {
		return false
	}
	b := state.NewBackend(state.Config{Step: s.Name})
	err := operator.Call(func() error {
		if op, ok := s.New().(operator.Stateful); ok {
			return op.OpenState(b)
		}
		return nil
	})
	return err == nil && slices.ContainsFunc(b.Tables(), func(t *state.Table) bool { return !t.Presenter().Hidden })
}
