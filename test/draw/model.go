package draw

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// An Event is the record of all streams, and the row of all tables.
type Event struct {
	Key, V int64
	// At is the event time in nanoseconds since 1970. On the engine, only steps without state keep it. In the output
	// of a table it is 1 for a row that comes, and -1 for one that goes.
	At int64
}

func keyOf(e Event) int64         { return e.Key }
func timeOf(e Event) time.Time    { return time.Unix(0, e.At) }
func small(e Event) int64         { return 1 + e.V%40 }
func compareSmall(a, b Event) int { return cmp.Compare(small(a), small(b)) }

// mix returns a number that depends on all values and on their order.
func mix(values ...int64) int64 {
	h := uint64(17)
	for _, v := range values {
		h = (h ^ uint64(v)) * 0x9e3779b97f4a7c15
		h ^= h >> 29
	}
	return int64(h % 1_000_000)
}

func bit(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

const second = int64(time.Second)

// A model is what plain loops say about a stream or a table.
type model struct {
	events  []Event  // of a stream
	changes []change // of a table; those of a key are in the table's order
	isTable bool

	// These say which verbs may follow.
	isOrdered  bool // the records of a key arrive as listed
	hasTimes   bool // the records on the engine have At
	isKept     bool // the records are in the subtasks of their keys
	isLast     bool // event times are unknown or endless, so no step may follow
	isTimed    bool // the table has the listed versions, and not only the last ones
	isExact    bool // the table has no updates but the listed ones
	isInOrder  bool // all tables that it is made of have the option InOrder
	lacksTimes bool // some records may have no event time
	isConstant bool // the table is preloaded

	// These say when the results are due.
	sources []string   // with event times
	waiters [][]string // the sources of each last step before it that waits for the watermark
	waits   bool       // for the watermark
	atEnd   bool       // for the end of the input
	delay   int64      // of the watermark

	keeps int // the most entries in one table of the step's state, when the watermark has passed all records
}

// A change sets or deletes a row.
type change struct {
	Event
	has bool
}

// stream returns the model of a stream whose records arrive in any order.
func stream(events []Event) *model { return &model{events: events} }

// inherit adds to m what it has from its inputs.
func (m *model) inherit(inputs []*model) {
	var delay int64
	for _, in := range inputs {
		m.sources, m.waiters = append(m.sources, in.sources...), append(m.waiters, in.waiters...)
		m.lacksTimes = m.lacksTimes || in.lacksTimes && m.isTable
		m.atEnd, delay = m.atEnd || in.atEnd, max(delay, in.delay)
	}
	if m.waits {
		m.waiters = [][]string{m.sources}
	}
	m.waits, m.delay = m.waiters != nil, m.delay+delay
}

func byTime(a, b Event) int { return cmp.Compare(a.At, b.At) }

func sorted(events []Event) []Event { return slices.SortedStableFunc(slices.Values(events), byTime) }

// byKey returns the records of each key, in their order.
func byKey(events []Event) (keys [][]Event) {
	all := map[int64][]Event{}
	for _, e := range events {
		all[e.Key] = append(all[e.Key], e)
	}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		keys = append(keys, all[key])
	}
	return keys
}

func (m *model) countKeys() int { return len(byKey(m.events)) }

// isSorted reports whether the records of each key arrive in the order of event time.
func (m *model) isSorted() bool {
	isUnsorted := func(key []Event) bool { return !slices.IsSortedFunc(key, byTime) }
	return m.isOrdered && !slices.ContainsFunc(byKey(m.events), isUnsorted)
}

// inTime returns the records in the order in which a step with InOrder sees them, and whether there is only one.
func (m *model) inTime() ([]Event, bool) {
	seen := map[[2]int64]int64{}
	for _, e := range m.events {
		if v, ok := seen[[2]int64{e.Key, e.At}]; ok && v != e.V && !m.isOrdered {
			return nil, false
		}
		seen[[2]int64{e.Key, e.At}] = e.V
	}
	return sorted(m.events), true
}

func sorts(w Words) bool { return w.Has("InOrder") || w.Has("Expire") }

// asSeen returns the records in the order in which a step with some options sees them, and whether that is certain.
func (m *model) asSeen(w Words) ([]Event, bool) {
	if sorts(w) {
		return m.inTime()
	}
	return m.events, m.isOrdered
}

// rowsAt returns the rows of a table at an event time.
func (m *model) rowsAt(at int64) map[int64]int64 {
	rows := map[int64]int64{}
	for _, c := range m.changes {
		switch {
		case c.At > at:
		case c.has:
			rows[c.Key] = c.V
		default:
			delete(rows, c.Key)
		}
	}
	return rows
}

// maxResults limits the work of a run, except for steps with the word "large".
const maxResults = 2000

// apply returns the model of a step, or nil if the step is not allowed or its results are not determined.
func (s *Step) apply(models map[string]*model) *model {
	v := verbNamed(s.Verb)
	var in []*model
	for i, name := range s.Inputs {
		m := models[name]
		if m == nil || !v.takes[i].fits(m) {
			return nil
		}
		in = append(in, m)
	}
	if s.Has("since") { // the step has missed or lost the records of earlier phases
		later, first := *in[0], epoch+int64(s.Int("since"))*int64(phaseTime)
		later.events = slices.DeleteFunc(slices.Clone(later.events), func(e Event) bool { return e.At < first })
		in[0] = &later
	}
	if s.Has("KeepKey") && !in[0].isKept {
		return nil
	}
	m := v.model(s.Words, in)
	if m == nil || len(m.events)+len(m.changes) > maxResults && !s.Has("large") {
		return nil
	}
	m.waits = m.waits || sorts(s.Words)
	m.inherit(in)
	if s.Has("Parallelism") { // the next step gets the records in turn
		m.isOrdered, m.isKept = false, false
	}
	return m
}

// evaluate returns the models of all streams and tables, for the input that has arrived by some time.
func (s *Script) evaluate(by time.Duration) (map[string]*model, error) {
	models := map[string]*model{}
	for _, source := range s.Sources {
		newInput(source).addModels(models, by)
	}
	for i, step := range s.Steps {
		if models[step.Name] = s.Steps[i].apply(models); models[step.Name] == nil {
			return nil, fmt.Errorf("the results of step %s are not determined", step.Name)
		}
	}
	return models, nil
}
