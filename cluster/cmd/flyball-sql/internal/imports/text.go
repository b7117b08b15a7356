package imports

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/outline"
)

// declarations collects the imported objects of a script, from all its databases.
type declarations struct {
	taken map[outline.Name]bool // the keys of the names that the script or an import has

	// The declarations in their order. A type or view comes after its dependencies. The body of a function may use
	// later declarations, because it is bound at its calls.
	types, functions []string
	tables           []*relation
	views            []string
}

func newDeclarations() *declarations { return &declarations{taken: map[outline.Name]bool{}} }

// claim takes a name. If it is not free, it takes the name in a schema such as public_2.
func (d *declarations) claim(name outline.Name) outline.Name {
	for i, schema := 2, name.Schema; d.taken[name.Key()]; i++ {
		name.Schema = fmt.Sprintf("%.14s_%d", cmp.Or(schema, "pg"), i) // at most 63 bytes
	}
	d.taken[name.Key()] = true
	return name
}

// parseDefinition parses the statement that declares a view or function. Messages call it source.
func parseDefinition(source, statement string) (*outline.Script, error) {
	return outline.Parse(source, outline.Begin(source)+statement+";")
}

func (d *declarations) text() string {
	var b strings.Builder
	if len(d.types) > 0 {
		b.WriteString(outline.Begin("imported types") + strings.Join(d.types, "\n"))
	}
	b.WriteString(strings.Join(d.functions, ""))
	for _, t := range d.tables {
		b.WriteString(t.declaration())
	}
	return b.String() + strings.Join(d.views, "")
}

// defaultPlanner sets the planner that release 0.6.0 has for imports. Later ones read the comment.
const defaultPlanner = "SET planner = 2; -- flyball:default (new jobs get the newest, and others keep theirs)"

// settings returns the settings of a script with imports, unless the script sets them. The order of dates may be empty.
func settings(zone, dateOrder string, own []string) string {
	var all []string
	if dateOrder != "" {
		all = append(all, "SET datestyle = "+outline.Literal(dateOrder)+";")
	}
	if !slices.Contains(own, "timezone") {
		all = append(all, "SET timezone = "+outline.Literal(zone)+";")
	}
	if !slices.Contains(own, "planner") {
		all = append(all, defaultPlanner)
	}
	return outline.Begin("imported settings") + strings.Join(all, "\n")
}

// withDateOrder returns the script that write returns for an order of dates. Unless an expression depends on that, the
// script does not set it, so that it stays the same when the setting changes.
func withDateOrder(order string, write func(order string) string) string {
	if order != "MDY" {
		text := write(order)
		if s, err := outline.Parse("", text); err != nil || s.NeedsDateStyle() {
			return text
		}
	}
	return write("")
}

// An edit replaces a span of a text.
type edit struct {
	outline.Span
	text string
}

// edited returns a text with edits. If edits overlap, the first applies.
func edited(text string, edits []edit) string {
	slices.SortStableFunc(edits, func(a, b edit) int { return cmp.Or(a.Start-b.Start, a.End-b.End) })
	var b strings.Builder
	done := 0
	for _, e := range slices.Compact(edits) {
		if e.Start >= done {
			b.WriteString(text[done:e.Start] + e.text)
			done = e.End
		}
	}
	return b.String() + text[done:]
}

// redirect returns the edits that let a reference mean the object with a name. A name without a schema needs none.
func redirect(r *outline.Reference, to outline.Name) (edits []edit) {
	if to.Schema == "" || r.Name.Key() == to.Key() {
		return nil
	}
	for _, q := range r.Qualifiers {
		edits = append(edits, edit{q, outline.Quote(to.Schema) + "."})
	}
	return edits
}

// joined returns a list with commas of f's results.
func joined[T any](all []T, f func(T) string) string {
	texts := make([]string, len(all))
	for i, x := range all {
		texts[i] = f(x)
	}
	return strings.Join(texts, ", ")
}

// label returns the name of an object for messages.
func (o Object) label() string {
	if o.Schema == "public" {
		return outline.Quote(o.Name)
	}
	return o.name(0).String()
}

func (o Object) name(class outline.Class) outline.Name {
	return outline.Name{Class: class, Schema: o.Schema, Name: o.Name}
}

func insertion(offset int, text string) edit {
	return edit{outline.Span{Start: offset, End: offset}, text}
}

func optionText(o connector.Option) string {
	return outline.Quote(o.Name) + " = " + outline.Literal(o.Value)
}

// behindSettings returns the offset of a script's first statement other than SET and IMPORT.
func behindSettings(s *outline.Script) int {
	for _, st := range s.Statements {
		if st.Verb != outline.Set && st.Verb != outline.Import {
			return st.Start
		}
	}
	return len(s.Text)
}

// removal returns the edit that removes a span, with a semicolon directly behind it, and keeps the positions of the
// rest.
func removal(s *outline.Script, span outline.Span) edit {
	if strings.HasPrefix(s.Text[span.End:], ";") {
		span.End++
	}
	if strings.HasPrefix(s.Text[span.End:]+"\n", "\n") {
		return edit{span, strings.Repeat("\n", strings.Count(s.Text[span.Start:span.End], "\n"))}
	}
	return edit{span, s.Resume(span.End)}
}
