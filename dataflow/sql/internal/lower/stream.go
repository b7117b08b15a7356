package lower

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/steps"
)

// A stream is the output of a step, with operators that have no step yet.
type stream struct {
	lineage
	from    any // a dataflow.Stream of a type that a calc reads
	layout  []*expr.Expr
	names   []string // of the layout, for errors
	stages  []*rel.Node
	problem *steps.Problem // may be nil

	// columns has the layout and the columns of the stages. Their texts say how they are computed from the sources, and
	// do not depend on aliases. Columns with the same text are equal.
	columns []*expr.Expr
	texts   map[expr.ID]string
	times   []timed
	zone    *time.Location
}

// A lineage holds the properties that a relation inherits from its inputs.
type lineage struct {
	updates  bool   // rows may be retracted
	hasTable bool   // a fill brings some of its rows
	isStored bool   // a fill brings all
	isTimed  bool   // rows only append, and have event times
	grows    string // a stream with which the number of rows grows, or ""
	origin   string // a hash of the sources' names
	digest   string // a hash of all that the rows of a fill depend on, or else origin
	members  string // a hash of all that decides which rows there are, whatever their other columns; is not stored

	isCorrectable bool // some rows come from a table with a key
}

// maxText keeps the texts of columns from growing with each level of a query.
const maxText = 120

func (s *stream) name(column *expr.Expr, text string) {
	if len(text) > maxText {
		text = strings.ToValidUTF8(text[:maxText/2], "") + "…" + hash(text)[:12]
	}
	s.columns, s.texts[column.Column] = append(slices.Clip(s.columns), column), text
}

// distinct is name for a column that may differ from another with its text, as in a join of a table with itself.
func (s *stream) distinct(column *expr.Expr, text string) {
	s.name(column, text)
	base, n := s.texts[column.Column], 1
	for slices.ContainsFunc(s.columns[:len(s.columns)-1], func(c *expr.Expr) bool {
		return base != "" && c.Column != column.Column && s.texts[c.Column] == s.texts[column.Column]
	}) {
		n++
		s.texts[column.Column] = base + "#" + strconv.Itoa(n)
	}
}

// add adds a column to the layout.
func (s *stream) add(column *expr.Expr, text string) {
	s.distinct(column, text)
	s.layout, s.names = append(s.layout, column), append(s.names, s.texts[column.Column])
}

// pass adds columns of an input to the layout.
func (s *stream) pass(in stream, columns []*expr.Expr) {
	for _, c := range columns {
		s.add(c, in.text(c))
	}
}

// then returns the stream with one more stage.
func (s stream) then(n *rel.Node) stream {
	s.stages, s.texts = append(slices.Clip(s.stages), n), maps.Clone(s.texts)
	text := s.list("where", n.Cond)
	switch n.Kind {
	case rel.Map:
		for i, column := range n.New {
			if column.Equal(n.Exprs[i]) {
				continue
			}
			s.name(column, s.text(n.Exprs[i]))
			if t, ok := s.timing(n.Exprs[i]); ok {
				s.setTiming(column, t)
			}
		}
		return s
	case rel.Expand:
		text = fmt.Sprintf("%s(%s)", n.Set.Name, strings.TrimSpace(s.list("", n.Exprs)))
		for i, column := range n.New {
			s.distinct(column, text+"."+strconv.Itoa(i+1))
		}
	}
	s.members = hash(s.members, text)
	if s.hasTable {
		s.digest = hash(s.digest, text, string(n.Join), strconv.Itoa(len(n.New)))
	}
	return s
}

func (s stream) where(cond []*expr.Expr) stream {
	if cond == nil {
		return s
	}
	return s.then(&rel.Node{Kind: rel.Filter, Cond: cond})
}

// needed returns some of the columns, in their order.
func (s stream) needed(all ...rel.Columns) []*expr.Expr {
	columns, _ := rel.Split(s.columns, func(e *expr.Expr) bool {
		return slices.ContainsFunc(all, func(c rel.Columns) bool { return c[e.Column] })
	})
	return columns
}

func (s stream) text(e *expr.Expr) string {
	return e.Text(func(id expr.ID) string { return s.texts[id] })
}

// list returns a clause of a definition, or "" for no expressions.
func (s stream) list(word string, all []*expr.Expr) string {
	if len(all) == 0 {
		return ""
	}
	texts := make([]string, len(all))
	for i, e := range all {
		texts[i] = s.text(e) + " " + e.Type.Identity()
	}
	return strings.TrimRight(" "+word, " ") + " " + strings.Join(texts, ", ")
}

func (s stream) order(order []rel.Sort) (text string) {
	for _, o := range order {
		text += s.list("order by", []*expr.Expr{o.Expr})
		if o.Descending {
			text += " desc"
		}
		if o.NullsFirst {
			text += " nulls first"
		}
	}
	return text
}

func (s stream) call(c *rel.Call) string {
	text := strings.TrimSpace(s.list("", c.Args)) + s.order(c.Order)
	if c.Distinct {
		text = "distinct " + text
	}
	if c.Filter != nil {
		text += " where " + s.text(c.Filter)
	}
	return c.Name + "(" + text + ")"
}

func (s stream) calls(all []*rel.Call) (text string) {
	for _, c := range all {
		text += " " + s.call(c)
	}
	return text
}

// mode describes how rows come, which decides how a step stores them.
func (s stream) mode() string {
	if s.updates {
		return " of updates"
	}
	return " of appends"
}

// packed ends the definition of a step that stores its rows in B+ trees.
const packed = " packed"

// packs reports whether a step on some inputs stores its rows in B+ trees.
func (f *Flow) packs(inputs ...stream) bool {
	updates := slices.ContainsFunc(inputs, func(s stream) bool { return s.updates })
	if updates && f.catalog.Planner.Version < 2 {
		f.savings.add(smallerRows, f.owner)
		return false
	}
	return updates
}
