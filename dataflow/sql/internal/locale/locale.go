// Package locale finds the operations of a script whose results in PostgreSQL depend on a collation or a setting.
//
// It does not know what a locale does. Each dependence comes with probes, by which the server itself tells whether it
// computes as scripts do.
package locale

import (
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/usage"
)

// A Dependence is an operation that has PostgreSQL's result if all its probes hold.
type Dependence struct {
	At        string // the position in the script
	Operation string
	// Setting is the name of a setting. If it is empty, the operation depends on those of Collations that are not the
	// default, or on the default if there are none.
	Setting    string
	Collations []usage.Collation
	// IsExplicit says that a COLLATE clause has chosen them.
	IsExplicit bool
	// IsOrder says that the probes concern only the order of text.
	IsOrder bool
	Probes  []Probe
	// Cause says what the collation or setting does if a probe fails.
	Cause, Remedy string
}

// A Probe is a condition in SQL on the texts a and b. The first has the collation.
type Probe struct{ Test, A, B string }

// Dependences returns the dependences of some sinks, as for [usage.Operations].
func Dependences(sinks []*rel.Sink, notes *expr.Notes) []Dependence {
	var all []Dependence
	for _, o := range usage.Operations(sinks, notes) {
		for _, d := range slices.Concat(ofComparison(o), ofLetters(o), ofSettings(o)) {
			if d.Probes != nil {
				d.At, d.Operation = o.At.Position().String(), title(o)
				all = append(all, d)
			}
		}
	}
	for _, at := range notes.IgnoredCollations {
		all = append(all, Dependence{
			At: at.Position().String(), Operation: "COLLATE in a list of columns", Probes: []Probe{{Test: "false"}},
			Cause: "stands in for the one that it names", Remedy: "leave the clause out",
		})
	}
	return all
}

var titles = map[string]string{
	"~~": "LIKE", "!~~": "NOT LIKE", "~~*": "ILIKE", "!~~*": "NOT ILIKE", "in": "IN", "array_cat": "the operator ||",
	expr.OpNotDistinct: "the comparison",
}

// title returns the words for an operation in messages.
func title(o usage.Operation) string {
	switch {
	case o.Role != usage.Call:
		return o.Name
	case titles[o.Name] != "":
		return titles[o.Name]
	case o.Name == expr.OpCast:
		return "the cast to " + o.Result.Type.String()
	case strings.HasPrefix(o.Name, expr.OpIsValid):
		return "pg_input_is_valid"
	case strings.Trim(o.Name, "<>=!~*|&@^") == "":
		return "the operator " + o.Name
	}
	return o.Name
}

// isAmong reports whether an operation is a call with one of some names, which spaces separate.
func isAmong(o usage.Operation, names string) bool {
	return o.Role == usage.Call && slices.Contains(strings.Fields(names), o.Name)
}
