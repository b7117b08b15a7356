//go:build linux

package truth

import (
	"fmt"
	"maps"
	"slices"
	"testing"
)

// rows maps the keys of a table to its other columns, which are separated by spaces.
type rows map[string]string

// A moment is a commit of the source, as one version of the job sees it.
type moment struct{ commit, version int }

func (m moment) reaches(o moment) bool { return m.commit >= o.commit && m.version >= o.version }

func (m moment) String() string { return fmt.Sprintf("commit %d (version %d)", m.commit, m.version) }

// An answer is PostgreSQL's result of a query. A moment at which the query fails has none.
type answer struct {
	moment
	rows rows
}

// A view follows the published rows of a query: a whole target, or one key of a served table.
type view struct {
	query  string
	key    string // "" for a target
	before rows   // of a target at the start; nil once it has shown an answer

	shown rows   // most recently; nil if nothing
	at    moment // the earliest that explains all that it has shown
}

func (v *view) String() string {
	if v.key == "" {
		return "target " + v.query
	}
	return fmt.Sprintf("key %s of served_%s", v.key, v.query)
}

// partOf returns the rows of an answer that the view covers.
func (v *view) partOf(a answer) rows {
	if v.key == "" {
		return a.rows
	}
	if row, ok := a.rows[v.key]; ok {
		return rows{v.key: row}
	}
	return rows{}
}

// find returns the first moment, from a given one on, whose answer the view shows.
func (v *view) find(history []answer, from moment) (moment, bool) {
	for _, a := range history {
		if v.shown != nil && a.reaches(from) && maps.Equal(v.shown, v.partOf(a)) {
			return a.moment, true
		}
	}
	return moment{}, false
}

// show returns an error unless the rows are an answer that is no earlier than the previous one, or are still those
// from before the start.
func (v *view) show(history []answer, shown rows) error {
	v.shown = shown
	if v.before != nil && maps.Equal(shown, v.before) {
		return nil
	}
	if at, ok := v.find(history, v.at); ok {
		v.at, v.before = at, nil
		return nil
	}
	if at, ok := v.find(history, moment{}); ok {
		return fmt.Errorf("%v has gone back from %v to %v", v, v.at, at)
	}

	nearest := slices.MinFunc(history, func(a, b answer) int {
		return len(differingKeys(shown, v.partOf(a))) - len(differingKeys(shown, v.partOf(b)))
	})
	want := v.partOf(nearest)
	keys := differingKeys(shown, want)
	key := slices.Min(keys)
	return fmt.Errorf("%v shows a state that the source never had: %d rows, where the nearest answer, at %v, has %d; "+
		"%d keys differ, such as %s: got %q, want %q",
		v, len(shown), nearest.moment, len(want), len(keys), key, shown[key], want[key])
}

func differingKeys(a, b rows) (keys []string) {
	for key, row := range a {
		if b[key] != row {
			keys = append(keys, key)
		}
	}
	for key := range b {
		if _, ok := a[key]; !ok {
			keys = append(keys, key)
		}
	}
	return keys
}

func TestViewRejectsFalseStates(t *testing.T) {
	stale, first, second, changed := rows{"x": "9"}, rows{"a": "1", "b": "1"}, rows{"a": "2", "b": "2"}, rows{"a": "3"}
	history := []answer{{moment{1, 1}, first}, {moment{1, 2}, changed}, {moment{2, 1}, second}}
	for name, states := range map[string][]rows{ // only the last state is false
		"emptied":          {stale, {}},
		"partial":          {{"b": "1"}},
		"unswept":          {{"a": "1", "b": "1", "x": "9"}},
		"mixed":            {first, {"a": "2", "b": "1"}},
		"earlier commit":   {first, second, second, first},
		"earlier version":  {first, changed, second},
		"earlier backfill": {second, changed},
		"stale again":      {stale, first, stale},
	} {
		v := &view{query: "totals", before: stale}
		for i, shown := range states {
			if err := v.show(history, shown); (err != nil) != (i == len(states)-1) {
				t.Errorf("%s, state %d: error is %v", name, i, err)
			}
		}
	}
}
