package dataflow

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/plan"
)

// An Option adjusts one step.
type Option func(*plan.Step)

// Adjust applies the option to a step. A connector with options of its own can declare an
// interface with this method, and take both kinds of option in one list.
func (o Option) Adjust(s *plan.Step) { o(s) }

// Parallelism sets the number of subtasks of a step. The default is the parallelism of
// the run.
func Parallelism(n int) Option { return func(s *plan.Step) { s.Parallelism = n } }

// Alias declares a name that the step had in an earlier version of the flow. The step
// takes over the state, the read positions and the uncommitted output that a checkpoint
// holds under the old name. Aliases cost nothing and can stay in the code.
//
//	perHour := dataflow.Aggregate(w, "per-hour", agg.Count[Ride](), dataflow.Alias("counts"))
func Alias(old string) Option {
	return func(s *plan.Step) { s.Aliases = append(s.Aliases, old) }
}

// Version numbers the functions of a step, whose changes the engine cannot see. The default is 0. Give a step another
// number when its functions give other results.
//
// A step that makes a table from others, or serves or writes one, is then rebuilt from the stored rows, and so are the
// steps behind it. Another step that has state cannot be rebuilt: it needs [Reset] instead.
//
//	net := dataflow.MapRows(orders, "net", withoutTax, dataflow.Version(2))
func Version(n int) Option { return func(s *plan.Step) { s.Version = n } }

// Fill gives all rows to a step that reads the updates of a table as a stream, such as a sink that appends. The rows
// come as insertions without an event time, when the step is new, and again when the table is rebuilt. Without the
// option the step gets only the changes that follow. Steps that take a [Table] are always filled.
func Fill() Option { return func(s *plan.Step) { s.WantsRows = true } }

// AnyOrder declares that the result of a step does not depend on the order of its
// records, or that the difference does not matter. It suppresses the warning about a
// source or a change of parallelism that loses the order.
func AnyOrder() Option { return func(s *plan.Step) { s.AnyOrder = true } }

// passOptions gives the aliases and the version of a verb's step to the inner steps in front of step s. So all of them
// are renamed and rebuilt together. A shared table has no version, because no function of the verb makes its rows.
func (g *Graph) passOptions(verb, s *plan.Step) {
	for _, in := range s.Inputs {
		if !g.inner[in.From] || len(g.errs) > 0 { // the input may be of another flow
			continue
		}
		to := g.plan.Steps[in.From]
		part, isOwn := strings.CutPrefix(to.Name, verb.Name+"/")
		if !isOwn {
			continue
		}
		for _, old := range verb.Aliases {
			to.Aliases = append(to.Aliases, old+"/"+part)
		}
		if !verb.SharesTable {
			to.Version = verb.Version
		}
		g.passOptions(verb, to)
	}
}

// A verbSetting is the value of an option that only some verbs take.
type verbSetting struct {
	value any
	verbs string // that take it, for the error of another verb
}

// newSetting returns an option that only some verbs take. Name is that of the option's function.
// The step of a verb refuses the option unless it has the name in its field Takes; see takes.
func newSetting(name string, value any, verbs string) Option {
	return func(s *plan.Step) {
		if s.Settings == nil {
			s.Settings = map[string]any{}
		}
		s.Settings[name] = verbSetting{value, verbs}
	}
}

// settingOf returns the value of the last option of newSetting with a name, or nil if there is none.
func settingOf(opts []Option, name string) any {
	var s plan.Step
	for _, o := range opts {
		if o != nil {
			o(&s)
		}
	}
	found, _ := s.Settings[name].(verbSetting)
	return found.value
}

// takes returns opts and an option that declares that the step's verb knows the named settings.
func takes(opts []Option, names ...string) []Option {
	return append(slices.Clip(opts), func(s *plan.Step) { s.Takes = append(s.Takes, names...) })
}

// asVerb returns opts and an option that sets the verb of the step, and the kind that plans show. It is for verbs that
// are built on another one, and must not inherit its properties.
func asVerb(opts []Option, verb plan.Verb, kind string) []Option {
	return append(slices.Clip(opts), func(s *plan.Step) { s.Verb, s.Kind = verb, kind })
}

// checkSettings returns an error if a step has an option that its verb does not take.
func checkSettings(s *plan.Step) error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(s.Settings)) {
		found, _ := s.Settings[name].(verbSetting)
		if !slices.Contains(s.Takes, name) {
			errs = append(errs, fmt.Errorf("option %s does not apply to a step of kind %q; it is for %s",
				name, s.Kind, found.verbs))
		}
	}
	return errors.Join(errs...)
}

// A JoinOption adjusts [Match], [Attach] or [Improving]. It is either an [Option] of the step
// or the [TTL] or [ProcessingTTL] of the step's state.
type JoinOption interface{ apply(*joinOptions) }

type joinOptions struct {
	step  []Option
	state []StateOption
}

func (o Option) apply(to *joinOptions) { to.step = append(to.step, o) }

func (o StateOption) apply(to *joinOptions) { to.state = append(to.state, o) }

func joinOptionsOf(opts []JoinOption) (to joinOptions) {
	for _, o := range opts {
		if o == nil {
			o = Option(nil) // the step reports it
		}
		o.apply(&to)
	}
	return to
}
