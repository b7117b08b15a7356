package lower

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/bind"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

// This file finds the joins that several queries store. They are not shared automatically, because a query that needs
// one more column would then fill all the others again.

// adviseSharing names the optimized queries that store the same join.
func (f *Flow) adviseSharing(sinks []*rel.Sink) {
	c := census{byID: map[string]*storedJoin{}, isVisited: map[*rel.View]bool{}}
	obstacles := map[string]string{} // by owner
	for _, s := range sinks {
		c.visit(s.Query.Node, s.Step)
		noteObstacle(obstacles, s)
	}
	for _, j := range c.joins {
		if len(j.owners) > 1 && !slices.ContainsFunc(j.within, j.isSharedWith) {
			f.builder.At(j.at.Position())
			f.builder.Advise(j.advice(obstacles))
		}
	}
}

// noteObstacle records why a job cannot resume after a change of a sink's query or of its views, if that is so.
func noteObstacle(obstacles map[string]string, s *rel.Sink) {
	var why string
	if s.Changes != "" {
		why = s.Step + " has the option changes, so its written rows would not be retracted"
	}
	owners, isVisited := []string{s.Step}, map[*rel.View]bool{}
	var visit func(*rel.Node)
	visit = func(n *rel.Node) {
		switch {
		case n.Kind == rel.Scan && n.Source.Key == nil && !connector.HasBags(n.Source.Connector):
			why = s.Step + " reads the stream " + n.Source.Step + ", whose past rows cannot be backfilled"
		case n.Kind == rel.Ref && !isVisited[n.View]:
			isVisited[n.View], owners = true, append(owners, bind.StepName(n.View.Name))
			visit(n.View.Optimized().Node)
		}
		for _, input := range n.In {
			visit(input)
		}
	}
	visit(s.Query.Node)
	for _, owner := range owners {
		obstacles[owner] = cmp.Or(obstacles[owner], why)
	}
}

// A joinShape describes a tree that only joins, filters and extends the rows of tables and shared views. Equal joins
// have the same shape in whatever order they are made.
type joinShape struct {
	tables  []string
	on      []string // the conditions that a shared join must have
	filters []string // the conditions that its readers can apply
	// padded describes the sides that outer joins may replace with NULLs. Their filters are a part of the join.
	padded  []string
	columns map[expr.ID]string // in terms of the tables
	joins   []*storedJoin
}

func (s *joinShape) id() string {
	sorted := func(all []string) string { return hash(slices.Sorted(slices.Values(all))...) }
	return hash(sorted(s.tables), sorted(s.on), sorted(s.padded))
}

func (s *joinShape) text(e *expr.Expr) string {
	return e.Text(func(id expr.ID) string { return s.columns[id] })
}

// A storedJoin is a join with the tables and views that have steps for it.
type storedJoin struct {
	shape      *joinShape
	at         fault.Pos
	owners     []string
	within     []*storedJoin // the larger joins of which it is a part
	isFiltered bool
}

// isSharedWith reports whether all owners of j have a larger join, whose advice then covers j.
func (j *storedJoin) isSharedWith(larger *storedJoin) bool {
	return !slices.ContainsFunc(j.owners, func(owner string) bool { return !slices.Contains(larger.owners, owner) })
}

func (j *storedJoin) advice(obstacles map[string]string) string {
	kind := "join"
	if j.shape.padded != nil {
		kind = "outer join"
	}
	text := enumerate(j.owners) + " each store the " + kind + " of " + enumerate(j.shape.tables) + " on " +
		strings.Join(j.shape.on, " and ") + "; to store it once, create a view with that join and the columns that " +
		"they need, and let them read it"
	if j.isFiltered {
		text += ", unless their own conditions leave out most of its rows"
	}
	for _, owner := range j.owners {
		if why := obstacles[owner]; why != "" {
			return text + ". Start the changed script with new state, because " + why
		}
	}
	return text
}

// enumerate joins names as in a sentence.
func enumerate(names []string) string {
	last := len(names) - 1
	if last == 0 {
		return names[0]
	}
	return strings.Join(names[:last], ", ") + " and " + names[last]
}

// A census collects the joins of a flow.
type census struct {
	joins     []*storedJoin
	byID      map[string]*storedJoin
	isVisited map[*rel.View]bool
}

// visit records the joins of a tree. It returns its shape, or nil if it has none. So a join whose input the planner has
// aggregated does not count: it stores far less than a shared one would.
func (c *census) visit(n *rel.Node, owner string) *joinShape {
	var in []*joinShape
	for _, input := range n.In {
		in = append(in, c.visit(input, owner))
	}
	switch {
	case n.Kind == rel.Scan:
		return tableShape(n, n.Source.Step, func(i int) string { return n.Source.Columns[i].Name })
	case n.Kind == rel.Ref:
		return c.visitView(n, owner)
	case slices.Contains(in, nil):
	case n.Kind == rel.Filter:
		for _, cond := range n.Cond {
			in[0].filters = append(in[0].filters, in[0].text(cond))
		}
		return in[0]
	case n.Kind == rel.Map:
		for i, column := range n.New {
			in[0].columns[column.Column] = abridge(in[0].text(n.Exprs[i]))
		}
		return in[0]
	case n.Kind == rel.Join && n.Join != rel.Mark:
		if s := joinedShape(n, in[0], in[1]); s != nil {
			c.record(s, n.At, owner)
			return s
		}
	}
	return nil
}

// abridge limits the text of a column, which nested views could double at each level.
func abridge(text string) string {
	if len(text) > 200 {
		return "expression " + hash(text)[:8]
	}
	return text
}

func (c *census) visitView(n *rel.Node, owner string) *joinShape {
	v, name := n.View, bind.StepName(n.View.Name)
	if !c.isVisited[v] {
		c.isVisited[v] = true
		c.visit(v.Optimized().Node, cmp.Or(name, owner))
	}
	if name == "" {
		return nil
	}
	return tableShape(n, name, func(i int) string {
		if i >= len(v.Names) {
			return "" // a hidden column, which only orders rows
		}
		return v.Names[i]
	})
}

func tableShape(n *rel.Node, table string, column func(i int) string) *joinShape {
	s := &joinShape{tables: []string{table}, columns: map[expr.ID]string{}}
	for i, c := range n.New {
		s.columns[c.Column] = table + "." + column(i)
	}
	return s
}

// joinedShape returns the shape of a join, or nil if it has no keys.
func joinedShape(n *rel.Node, left, right *joinShape) *joinShape {
	s := &joinShape{columns: left.columns}
	maps.Copy(s.columns, right.columns)
	for i, side := range []*joinShape{left, right} {
		s.tables, s.on = append(s.tables, side.tables...), append(s.on, side.on...)
		s.joins = append(s.joins, side.joins...)
		if n.Join == rel.Full || n.Join == rel.Left && i == 1 {
			s.padded = append(s.padded, hash(side.id(), hash(slices.Sorted(slices.Values(side.filters))...)))
		} else {
			s.padded, s.filters = append(s.padded, side.padded...), append(s.filters, side.filters...)
		}
	}

	own, hasKeys := n.In[0].Columns(), false
	for _, cond := range n.Cond {
		a, op, _ := rel.Comparison(cond, own)
		if l, r := rel.Equality(cond, own); l != nil {
			l, r := s.text(l), s.text(r)
			s.on, hasKeys = append(s.on, min(l, r)+" "+op+" "+max(l, r)), true
		} else if n.Join != rel.Inner || op != "" && a.Type.Kind.IsTime() { // times may bound the state
			s.on = append(s.on, s.text(cond))
		}
	}
	if !hasKeys {
		return nil
	}
	return s
}

// record adds an owner to the join with a shape.
func (c *census) record(s *joinShape, at fault.Pos, owner string) {
	id := s.id()
	j := c.byID[id]
	if j == nil {
		j = &storedJoin{shape: s, at: at}
		c.byID[id], c.joins = j, append(c.joins, j)
	}
	if !slices.Contains(j.owners, owner) {
		j.owners = append(j.owners, owner)
	}
	j.isFiltered = j.isFiltered || s.filters != nil
	for _, part := range s.joins {
		part.within = append(part.within, j)
	}
	s.joins = append(s.joins, j)
}
