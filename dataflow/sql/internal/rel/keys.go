package rel

import (
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// Keys
//
// Each value of a row is an attribute, and so is the identity of the row, which tells duplicates apart. An operator
// adds implications: two rows that agree in some attributes agree in others. Values agree as in GROUP BY, so NULL
// agrees with NULL, and 1.0 with 1.00. A key is a set of attributes that implies the identity.
//
// Keys shape state, so finding more of them is a new rule of the planner.

// IsUnique reports whether it can prove that no two rows of a node agree in all of some expressions.
func IsUnique(n *Node, all []*expr.Expr) bool {
	f := new(prover).factsOf(n)
	return f.isKey(f.attributesOf(all))
}

// KeyOf returns the indexes of a minimal key of a query's output, and whether it has found one. It prefers early
// columns. The key is empty if there is at most one row.
//
// Another order of joins allows other proofs. A sink needs a column as its key, so KeyOf tries the written order if
// the optimized one yields none. It reads views first as optimized, and then as written.
func KeyOf(q Query) (key []int, ok bool) {
	if key, ok = new(prover).keyOf(q.Node, q.Exprs); key != nil || q.written == nil {
		return key, ok
	}
	for _, p := range []*prover{{}, {isLiteral: true}} {
		if key, _ := p.keyOf(q.written, q.Exprs); key != nil {
			return key, true
		}
	}
	return nil, ok
}

func (p *prover) keyOf(n *Node, output []*expr.Expr) (key []int, ok bool) {
	f := p.factsOf(n)
	kept := f.attributesOf(output)
	if !f.isKey(kept) {
		return nil, false
	}
	for i := len(kept) - 1; i >= 0; i-- {
		if fewer := slices.Concat(kept[:i], kept[i+1:]); f.isKey(fewer) {
			kept = fewer
		} else {
			key = slices.Insert(key, 0, i)
		}
	}
	return key, true
}

// An attribute numbers a property of rows. Unlike a column, it differs between two references to a view.
type attribute int

type implication struct{ from, to []attribute }

// A prover numbers the attributes of a tree.
type prover struct {
	last  attribute
	nodes int
	// isLiteral says that views count as they are written. Whether one is optimized yet depends on the order of queries.
	isLiteral bool
}

func (p *prover) newAttribute() attribute {
	p.last++
	return p.last
}

// facts are the known properties of the rows of a node.
type facts struct {
	*prover
	identity     attribute
	columns      map[expr.ID]attribute
	computed     []computed
	notNull      []attribute
	implications []implication
}

// A computed is the attribute of an expression whose arguments have certain attributes.
type computed struct {
	expr   *expr.Expr
	args   []attribute
	result attribute
}

func (p *prover) noFacts() *facts {
	return &facts{prover: p, identity: p.newAttribute(), columns: map[expr.ID]attribute{}}
}

func (p *prover) factsOf(n *Node) *facts {
	f := p.noFacts()
	if p.nodes++; p.nodes > MaxNodes { // views that share views may unfold exponentially
		return f
	}
	switch n.Kind {
	case Unit:
		f.imply(f.identity)
	case Scan:
		f.scan(n)
	case Ref:
		tree := n.View.Node
		if n.View.optimized != nil && !p.isLiteral {
			tree = n.View.optimized.Node
		}
		f = p.factsOf(tree)
		f.project(n.New, n.View.Outputs())
	case Group:
		f = p.factsOf(n.In[0])
		f.group(n)
	case Filter:
		f = p.factsOf(n.In[0])
		f.filter(n.Cond)
	case Map:
		f = p.factsOf(n.In[0])
		f.name(n.New, f.attributesOf(n.Exprs))
	case Cross, Join:
		f = p.factsOf(n.In[0])
		for _, in := range n.In[1:] {
			f.join(n, p.factsOf(in))
		}
	case Top:
		f = p.factsOf(n.In[0])
		f.rank(n)
	case Over, Dedupe, Recent, AsOf:
		f = p.factsOf(n.In[0])
		f.add(n.New)
	case Expand, Window:
		f = p.factsOf(n.In[0])
		f.identify(f.identity, p.newAttribute())
		f.add(n.New)
	default:
		f.add(n.New)
	}
	return f
}

// imply records that rows which agree in some attributes agree in one more.
func (f *facts) imply(to attribute, from ...attribute) {
	f.implications = append(f.implications, implication{from, []attribute{to}})
}

// identify gives the rows a new identity, which consists of some attributes.
func (f *facts) identify(parts ...attribute) {
	f.identity = f.newAttribute()
	f.imply(f.identity, parts...)
	f.implications = append(f.implications, implication{[]attribute{f.identity}, parts})
}

// add adds columns of which nothing is known.
func (f *facts) add(columns []*expr.Expr) {
	values := make([]attribute, len(columns))
	for i := range values {
		values[i] = f.newAttribute()
	}
	f.name(columns, values)
}

// name adds columns for attributes.
func (f *facts) name(columns []*expr.Expr, values []attribute) {
	for i, c := range columns {
		f.columns[c.Column] = values[i]
	}
	f.implications = append(f.implications, implication{[]attribute{f.identity}, values})
}

// project replaces all columns.
func (f *facts) project(columns, values []*expr.Expr) {
	all := f.attributesOf(values)
	f.columns, f.computed = map[expr.ID]attribute{}, nil
	f.name(columns, all)
}

func (f *facts) attributesOf(all []*expr.Expr) (values []attribute) {
	for _, e := range all {
		values = append(values, f.attributeOf(e))
	}
	return values
}

func (f *facts) attributeOf(e *expr.Expr) attribute {
	if a, ok := f.columns[e.Column]; ok && e.Op == expr.OpColumn {
		return a
	}
	args := f.attributesOf(e.Args)
	if e.Op == expr.OpCast && isLossless(e.Args[0].Type, e.Type) {
		return args[0]
	}
	for _, c := range f.computed {
		if slices.Equal(c.args, args) && c.expr.Equal(e) {
			return c.result
		}
	}

	result := f.newAttribute()
	f.computed = append(f.computed, computed{e, args, result})
	f.imply(result, f.identity)
	// A function may tell arguments apart that agree, as a cast to text does for 1.0 and 1.00.
	hasForms := slices.ContainsFunc(e.Args, func(a *expr.Expr) bool { return !a.Type.HasOneForm() })
	if e.Op == expr.OpConst || args != nil && !hasForms {
		f.imply(result, args...)
	}
	return result
}

// isLossless reports whether values agree after a cast if and only if they have agreed before.
func isLossless(from, to row.Type) bool {
	integers := []row.Type{{Kind: row.Int2}, {Kind: row.Int4}, {Kind: row.Int8}}
	return to == from.Bare() ||
		slices.Contains(integers, from) && (slices.Contains(integers, to) || to == row.Type{Kind: row.Numeric})
}

func (f *facts) scan(n *Node) {
	f.add(n.New)
	for _, i := range n.Source.Key {
		f.notNull = append(f.notNull, f.attributeOf(n.New[i]))
	}
	if f.notNull != nil {
		f.imply(f.identity, f.notNull...)
	}
}

// group keeps the implications of the input, which hold for any one row of each group.
func (f *facts) group(n *Node) {
	keys := n.New[:len(n.Exprs)]
	f.project(keys, n.Exprs)
	f.identify(f.attributesOf(keys)...)
	f.add(n.New[len(keys):])
}

func (f *facts) filter(cond []*expr.Expr) {
	for _, c := range cond {
		if (c.Op == "=" || c.Op == expr.OpNotDistinct) && c.Args[0].Type.Bare() == c.Args[1].Type.Bare() {
			left, right := f.attributeOf(c.Args[0]), f.attributeOf(c.Args[1])
			f.imply(left, right)
			f.imply(right, left)
		}
	}
}

func (f *facts) rank(n *Node) {
	f.add(n.New)
	if n.Rank != "row_number" {
		return
	}
	key := f.attributesOf(n.Exprs)
	if n.Limit-n.Offset > 1 {
		key = append(key, f.attributeOf(n.New[0]))
	}
	f.imply(f.identity, key...)
}

// join turns the facts of the left input into the facts of a join.
func (f *facts) join(n *Node, right *facts) {
	switch {
	case n.Kind == Cross || n.Join == Inner:
		f.pair(right)
		f.filter(n.Cond)
	case n.Join == Left:
		columns := n.In[0].Columns()
		for _, c := range n.Cond {
			if l, r := Equality(c, columns); l != nil && l.Type.Bare() == r.Type.Bare() {
				right.imply(right.attributeOf(r), f.attributeOf(l))
			}
		}
		f.imply(right.pad(), f.identity)
		f.pair(right)
	case n.Join == Full:
		f.pad()
		right.pad()
		f.pair(right)
	case n.Join != Mark:
		*f = *f.noFacts()
	}
	f.add(n.New)
}

// pad adds the row of an outer join in which all attributes are NULL, and returns the attribute that tells it from the
// others. The implications still hold between rows that agree in that.
func (f *facts) pad() (isPadding attribute) {
	isPadding = f.newAttribute()
	for i, x := range f.implications {
		f.implications[i].from = append(slices.Clip(x.from), isPadding)
	}
	f.imply(isPadding, f.identity)
	for _, a := range f.notNull {
		f.imply(isPadding, a)
	}
	f.computed, f.notNull = nil, nil // an expression of NULLs need not be NULL
	return isPadding
}

// pair turns the rows into pairs with the rows of another input.
func (f *facts) pair(right *facts) {
	for id := range right.columns {
		if _, isAmbiguous := f.columns[id]; isAmbiguous {
			right.columns[id] = f.newAttribute()
		}
	}
	maps.Copy(f.columns, right.columns)
	f.computed, f.notNull = slices.Concat(f.computed, right.computed), slices.Concat(f.notNull, right.notNull)
	f.implications = append(f.implications, right.implications...)
	f.identify(f.identity, right.identity)
}

// isKey reports whether some attributes imply the identity.
func (f *facts) isKey(given []attribute) bool {
	agrees := make([]bool, f.last+1)
	unused := append([]implication{{to: given}}, f.implications...)
	for before := 0; before != len(unused) && !agrees[f.identity]; {
		before = len(unused)
		unused = slices.DeleteFunc(unused, func(x implication) bool {
			if slices.ContainsFunc(x.from, func(a attribute) bool { return !agrees[a] }) {
				return false
			}
			for _, a := range x.to {
				agrees[a] = true
			}
			return true
		})
	}
	return agrees[f.identity]
}
