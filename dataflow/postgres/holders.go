package postgres

import (
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A holder is a step behind a table on which each record has a lasting effect: it has state that is not derived from
// tables, or it is a sink that appends.
type holder struct {
	*plan.Step
	isTotal bool // its state covers all rows so far, and not a window
	seesGap bool // it can tell a Gap from a row, so it may get rows again
	isGuess bool // but a step may have dropped the Gap, or made it a record like any other
}

// A trail describes the steps between a table and another step.
type trail struct {
	isFiltered bool // a step may have dropped a Gap
	isFanned   bool // a step may have dropped it, or copied it to all keys
	isHeld     bool // they are the results of a holder
	isTable    bool // they are the updates of a table
}

// holders returns the holders of the table. The graph must be complete.
func (t *followed) holders() []holder {
	t.findOnce.Do(func() {
		if t.steps != nil {
			t.found = t.findHolders(t.steps())
		}
	})
	return t.found
}

func (t *followed) findHolders(steps []*plan.Step) (all []holder) {
	root := t.step
	if t.keepsRows {
		root += "/rows"
	} else if t.isEvents {
		root = t.keysStep()
	}
	isChanges := root == t.step

	trails := map[int]trail{}
	for i, s := range steps { // each comes after its inputs
		if s.Name == root {
			trails[i] = trail{}
			continue
		}
		way, record := arrive(steps, s, trails)
		if record == nil || isChanges && s.Verb == plan.Upsert && !s.IsInOrder { // a row replaces itself there
			continue
		}
		if holds(s) {
			h := holder{Step: s, seesGap: isChanges && t.seesGap(s, way, record)}
			h.isGuess = h.seesGap && (way.isFiltered || way.isFanned || !hasPart(record, isOp))
			h.isTotal = s.Sink == nil && !way.isTable && s.Verb != plan.Dedupe && (s.HasRows || !s.ByEventTime)
			all = append(all, h)
			if h.seesGap {
				continue
			}
			way.isHeld = true
		}
		way.isTable = way.isTable || s.HasRows
		way.isFanned = way.isFanned || s.Has(plan.Fans)
		way.isFiltered = way.isFiltered || !s.Has(plan.Fans) && !passesAll(steps, i)
		trails[i] = way
	}
	return all
}

// arrive returns the sum of the trails that lead to a step, and the type of their records, or nil if there are none.
func arrive(steps []*plan.Step, s *plan.Step, trails map[int]trail) (sum trail, record reflect.Type) {
	inputs := s.RecordInputs()
	if s.StreamInputs > 0 { // the others are only looked up
		inputs = inputs[:s.StreamInputs]
	}
	for _, in := range inputs {
		if way, ok := trails[in.From]; ok {
			record = operator.ViewOf(steps[in.From].Outputs[in.Port].New()).Value.Reflect()
			sum.isFiltered = sum.isFiltered || way.isFiltered
			sum.isFanned = sum.isFanned || way.isFanned
			sum.isHeld = sum.isHeld || way.isHeld
			sum.isTable = sum.isTable || way.isTable
		}
	}
	return sum, record
}

// passesAll reports whether each record that a step gets leaves it on its first output.
func passesAll(steps []*plan.Step, step int) bool {
	isFailures := func(in plan.Input) bool { return in.From == step && in.Port > 0 }
	readsFailures := func(s *plan.Step) bool { return slices.ContainsFunc(s.Inputs, isFailures) }
	return steps[step].Has(plan.PassesAll) && !slices.ContainsFunc(steps, readsFailures)
}

// holds reports whether a step is a holder. Steps that only delay records are none.
func holds(s *plan.Step) bool {
	if s.NeedsRows || s.PassesRows || s.StreamInputs > 0 || s.Has(plan.OnlyDelays) {
		return false
	}
	if s.Sink != nil {
		return true
	}
	op, ok := s.New().(operator.Stateful)
	if !ok {
		return false
	}
	b := state.NewBackend(state.Config{Step: s.Name, Groups: 1})
	return op.OpenState(b) != nil || len(b.Schemas()) > 0
}

// seesGap reports whether a holder can act on a Gap. Aggregates cannot. Functions are opaque, so for processors and
// sinks it uses the properties of the steps before them and the type of their records.
func (t *followed) seesGap(s *plan.Step, way trail, record reflect.Type) bool {
	isProcessor := s.Has(plan.RunsProcessor) && !s.IsInOrder // otherwise rows may overtake the Gap
	isFlag := func(t reflect.Type) bool { return t.Kind() == reflect.Bool }
	isText := func(t reflect.Type) bool { return t.Kind() == reflect.String || t == reflect.TypeFor[[]byte]() }
	switch {
	case way.isHeld || record == t.row || s.Sink == nil && !isProcessor:
		return false
	case hasPart(record, isOp):
		return true
	case isProcessor:
		return !way.isFiltered
	}
	return !way.isFiltered && !way.isFanned && (hasPart(record, isText) || hasPart(record, isFlag))
}

func isOp(t reflect.Type) bool { return t == reflect.TypeFor[Op]() }

// hasPart reports whether a type or one of its fields matches.
func hasPart(t reflect.Type, matches func(reflect.Type) bool) bool {
	if t.Kind() != reflect.Struct {
		return matches(t)
	}
	for f := range t.Fields() {
		if hasPart(f.Type, matches) {
			return true
		}
	}
	return false
}

// mindsRepeats reports whether a holder must not get a row twice.
func (t *followed) mindsRepeats(h holder) bool {
	return !h.seesGap && !slices.Contains(t.repeatable, h.Name)
}

// isCounted reports whether the rows of the table must not be repeated.
func (t *followed) isCounted() bool {
	return t.isEvents || !t.keepsRows && !t.skipsSnapshot && slices.ContainsFunc(t.holders(), t.mindsRepeats)
}

// resetsAtGap reports whether a processor relies on a Gap before the rows are repeated.
func (t *followed) resetsAtGap() bool {
	resets := func(h holder) bool { return h.seesGap && h.Sink == nil }
	return !t.skipsSnapshot && slices.ContainsFunc(t.holders(), resets)
}

// listHolders returns the quoted names of the holders that match, with commas between them.
func (t *followed) listHolders(matches func(holder) bool) string {
	var names []string
	for _, h := range t.holders() {
		if matches(h) {
			names = append(names, strconv.Quote(h.Name))
		}
	}
	return strings.Join(names, ", ")
}

// repeatNotice returns the sentence that must follow the advice to read the table again, or "".
func (t *followed) repeatNotice() string {
	names := t.listHolders(func(holder) bool { return true })
	if t.keepsRows || t.skipsSnapshot || t.isCounted() || names == "" {
		return ""
	}
	return ". Step " + names + " then gets all rows of " + t.step + " a second time"
}
