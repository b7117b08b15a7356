package steps

import (
	"cmp"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Join describes the step that joins two relations. Its rows have the left columns, then the right ones or the mark,
// and a [Problem] if there is a condition.
type Join struct {
	Query   string
	Kind    rel.JoinKind
	Columns [2][]*expr.Expr
	Appends [2]bool
	// IsPacked says that rows are stored in a [tree] in place of a [bag], and that the step has a [backlog].
	IsPacked bool
	// MatchesNull says for each part of the key whether NULL equals NULL.
	MatchesNull []bool
	// Cond is the condition besides equal keys, or nil.
	Cond *expr.Expr
	// IsLookup says that a left row has at most one match.
	IsLookup bool
}

// Admission returns that of a side.
//
// A row with a failed key could match any other. If the other side is outer, it would put all those in doubt, and so is
// not admitted. Otherwise it is emitted with failed values for that side.
//
// A row in doubt may also stand for the NULLs of an outer join, so all its values fail. In a lookup the left row is in
// the result either way, and gets no doubt.
func (d *Join) Admission(side int) Admission {
	return Admission{takesSpares: !d.isOuter(1 - side), prepare: func(r *flawed) bool {
		if !d.isOuter(1 - side) {
			return true
		}
		if isFailed(r.doubt) && d.Kind != rel.Mark {
			fill(r.values, r.doubt)
			if d.Kind == rel.Left && d.IsLookup {
				r.doubt = row.Value{}
			}
		}
		return r.hasKey()
	}}
}

// isOuter reports whether the result has the rows of a side that match nothing.
func (d *Join) isOuter(side int) bool { return d.Kind == rel.Full || d.Kind != rel.Inner && side == 0 }

func (d *Join) mayMatch(key row.Row) bool { return mayMatch(key, d.MatchesNull) }

// mayMatch reports whether a key has NULL only in parts in which that equals NULL.
func mayMatch(key row.Row, parts []bool) bool {
	for _, matchesNull := range parts {
		var v row.Value
		if v, key = key.Next(); v.IsNull() && !matchesNull {
			return false
		}
	}
	return true
}

// appendRow appends a row of the result.
func (d *Join) appendRow(b []byte, pair [2]row.Row, problem *fault.Error) []byte {
	b = append(append(b, pair[0]...), pair[1]...)
	if d.Cond != nil {
		b = row.Append(b, problemOf(problem))
	}
	return b
}

func (d *Join) nulls() [2]row.Row {
	return [2]row.Row{row.Nulls(len(d.Columns[0])), row.Nulls(len(d.Columns[1]))}
}

// Add adds the step.
func (d *Join) Add(left Keyed, name string, right Keyed, opts ...dataflow.Option) Stream {
	return dataflow.Connect(left, name, right, func() *join {
		j := &join{Join: d, padding: d.nulls()}
		for i, name := range []string{"left", "right"} {
			j.sides[i].facesOuter = d.isOuter(1 - i)
			switch {
			case d.Appends[i] && d.Kind != rel.Mark && (d.Cond == nil || !d.isOuter(i)):
				j.sides[i].list = new(dataflow.NewList[row.Row](name, query(d.Query)))
			case d.IsPacked:
				j.sides[i].tree = newTree(name, query(d.Query))
			default:
				j.sides[i].bag = new(newBag(name, query(d.Query)))
			}
		}
		if d.Cond != nil {
			j.cond = newEvaluator(d.Cond, slices.Concat(d.Columns[:]...))
		} else if d.Kind == rel.Mark && !d.Appends[1] {
			j.doubts = newTree(flawsState)
		}
		return j
	}, deferredIf(d.IsPacked, opts)...)
}

// A join emits each pair with the product of its weights. A row of an outer side is also emitted alone while the
// weights of its matches add up to 0. That sum is in its entry if there is a condition, and is else the weight of the
// other side.
type join struct {
	*Join
	visitor
	sides   [2]side
	cond    *evaluator
	doubts  *tree // has those of the right rows, in place of these, for a mark without a condition; or is nil
	padding [2]row.Row
	rows    row.Builder
}

// A side has the rows of an input in one of its fields. A list is for rows that only append and have no Matches.
type side struct {
	list *dataflow.List[row.Row]
	bag  *bag
	tree *tree // its notes are the Matches

	facesOuter bool // the other side is outer
}

// add adds a row. If the other side is outer, it returns the weight that the side has had.
func (s side) add(c *context, e entry) (before int64) {
	if s.tree != nil {
		return s.tree.put(c, cell{string(e.Row), e.Weight, e.Matches}).ofTree
	}
	if s.bag != nil {
		return s.bag.add(c, e)
	}
	if s.facesOuter {
		before = int64(must(s.list.Len(c)))
	}
	check(s.list.Append(c, own(e.Row)))
	return before
}

// each calls f for each entry. F returns its new Matches.
func (s side) each(c *context, f func(entry) int64) {
	if s.tree != nil {
		s.tree.annotate(c, func(x cell) int64 { return f(entry{row.Row(x.key), x.weight, x.note}) })
		return
	}
	if s.list != nil {
		for _, r := range s.list.All(c) {
			f(entry{Row: r, Weight: 1})
		}
		return
	}
	h := s.bag.head(c)
	for i := range h.Len {
		e := s.bag.at(c, &h, i)
		if matches := f(e); matches != e.Matches {
			e.Matches = matches
			s.bag.set(c, &h, i, e)
			if i == 0 {
				check(s.bag.heads.Set(c, h))
			}
		}
	}
}

// ProcessLeft implements [dataflow.CoProcessor].
func (j *join) ProcessLeft(c *context, in Change) error {
	switch j.reason {
	case listing:
		j.list(c)
	case draining:
		j.drain(c)
	default:
		j.change(c, 0, in)
	}
	return nil
}

// drain applies the records of both inputs that have waited for the current key.
func (j *join) drain(c *context) {
	left, right := j.sides[0].tree, j.sides[1].tree
	left.hold()
	right.hold()
	for this, in := range j.runs.next() {
		j.change(c, this, in)
	}
	left.release(c)
	right.release(c)
}

// ProcessRight implements [dataflow.CoProcessor].
func (j *join) ProcessRight(c *context, in Change) error {
	j.change(c, 1, in)
	return nil
}

func (j *join) change(c *context, this int, in Change) {
	e, other := entry{Row: in.Row, Weight: in.Weight}, 1-this
	if !j.Appends[this] && hasFailedKey(c) {
		j.sides[this].add(c, e) // for a fill
		j.unknown(c, this, e)
		return
	}
	if !j.mayMatch(c.Key()) {
		if j.isOuter(this) {
			j.sides[this].add(c, e) // for a fill
			j.alone(c, this, e, 0)
		}
		return
	}

	if this == 1 && j.doubts != nil && isFailed(doubtOf(in.Row)) {
		j.changeDoubts(c, in)
		return
	}

	var before, matches int64
	if j.cond == nil {
		before = j.sides[this].add(c, e)
		if j.Kind == rel.Mark && this == 1 && before != 0 && before != -e.Weight {
			return
		}
	}
	j.sides[other].each(c, func(o entry) int64 {
		if !j.pair(c, this, e, o) {
			return o.Matches
		}
		matches += o.Weight
		if !j.isOuter(other) {
			return o.Matches
		}
		if j.cond != nil {
			before, o.Matches = o.Matches, o.Matches+e.Weight
		}
		if before == 0 || before == -e.Weight {
			j.alone(c, other, entry{Row: o.Row, Weight: -o.Weight}, before)
			j.alone(c, other, o, before+e.Weight)
		}
		return o.Matches
	})
	j.alone(c, this, e, matches)
	if j.cond != nil {
		e.Matches = matches
		j.sides[this].add(c, e)
	}
}

var marks = map[bool]row.Row{false: row.Of(row.BoolOf(false)), true: row.Of(row.BoolOf(true))}

func hasFailedKey(c *context) bool {
	return c.Key().MayHaveFailed() && slices.ContainsFunc(c.Key().Values(), isFailed)
}

// unknown emits an entry whose key has failed.
func (j *join) unknown(c *context, this int, e entry) {
	width := len(j.Columns[1-this])
	if j.Kind == rel.Mark {
		width = 1
	}
	var pair [2]row.Row
	pair[this], pair[1-this] = e.Row, row.Of(slices.Repeat([]row.Value{doubtOf(e.Row)}, width)...)
	j.emit(c, pair, nil, e.Weight)
}

// mark returns the mark of a left row. Without a match it is the first of the doubts, if there are any.
func (j *join) mark(c *context, matches int64) row.Row {
	if matches == 0 && j.doubts != nil {
		if v := j.doubts.firstFailed(c, ""); isFailed(v) {
			return row.Of(v)
		}
	}
	return marks[matches != 0]
}

// changeDoubts is change for a right row that belongs in doubts.
func (j *join) changeDoubts(c *context, in Change) {
	var matches int64
	j.sides[1].each(c, func(o entry) int64 {
		matches += o.Weight
		return o.Matches
	})
	before := j.mark(c, matches)
	j.doubts.put(c, cell{key: doubtOf(in.Row).S, weight: in.Weight})
	if after := j.mark(c, matches); after != before {
		j.sides[0].each(c, func(e entry) int64 {
			j.emit(c, [2]row.Row{e.Row, before}, nil, -e.Weight)
			j.emit(c, [2]row.Row{e.Row, after}, nil, e.Weight)
			return e.Matches
		})
	}
}

// pair emits an entry of one side with one of the other if they match, and reports whether they do.
func (j *join) pair(c *context, this int, e, o entry) (matches bool) {
	var pair [2]row.Row
	var problem *fault.Error
	pair[this], pair[1-this], matches = e.Row, o.Row, true
	if j.cond != nil {
		var v row.Value
		v, problem = j.cond.of(pair[0], pair[1])
		matches = v.IsTrue()
		if j.Kind == rel.Mark && (matches || problem != nil) && isFailed(doubtOf(pair[1])) {
			matches, problem = false, &fault.Error{Err: row.Unknown{Value: doubtOf(pair[1])}}
		}
	}
	if problem != nil && j.Kind == rel.Mark {
		pair[1] = marks[false]
	}
	if problem != nil || matches && j.Kind != rel.Mark {
		j.emit(c, pair, problem, e.Weight*o.Weight)
	}
	return matches
}

// alone emits what the result has of an entry besides its pairs.
func (j *join) alone(c *context, this int, e entry, matches int64) {
	switch pair := j.padding; {
	case !j.isOuter(this):
	case j.Kind == rel.Mark:
		j.emit(c, [2]row.Row{e.Row, j.mark(c, matches)}, nil, e.Weight)
	case matches == 0:
		pair[this] = e.Row
		j.emit(c, pair, nil, e.Weight)
	}
}

func (j *join) emit(c *context, pair [2]row.Row, problem *fault.Error, weight int64) {
	c.Emit(Change{j.rows.End(j.appendRow(j.rows.Begin(), pair, problem)), weight})
}

func (j *join) list(c *context) {
	if hasFailedKey(c) {
		for i, s := range j.sides {
			s.each(c, func(e entry) int64 {
				j.unknown(c, i, e)
				return e.Matches
			})
		}
		return
	}
	mayMatch, left := j.mayMatch(c.Key()), int64(0)
	j.sides[0].each(c, func(e entry) int64 {
		matches := int64(0)
		if mayMatch {
			left += e.Weight
			j.sides[1].each(c, func(o entry) int64 {
				if j.pair(c, 0, e, o) {
					matches += o.Weight
				}
				return o.Matches
			})
		}
		j.alone(c, 0, e, matches)
		return e.Matches
	})
	if j.cond != nil {
		left = 0
	}
	j.sides[1].each(c, func(e entry) int64 {
		j.alone(c, 1, e, left+e.Matches)
		return e.Matches
	})
}

// Within adds the step for rows that only append, and that match only if the right one is from to to after the left.
// The kind Mark emits a row once for each match.
func (d *Join) Within(left Keyed, name string, right Keyed, from, to time.Duration, opts ...dataflow.Option) Stream {
	cond, padding := sharedEvaluator(cmp.Or(d.Cond, rel.True), slices.Concat(d.Columns[:]...)), d.nulls()
	return dataflow.Within(left, name, right, from, to, func(key row.Row, l, r *Change) (Change, bool) {
		var problem *fault.Error
		pair, ok := padding, false
		switch {
		case r == nil:
			pair[0], ok = l.Row, d.isOuter(0)
		case l == nil:
			pair[1], ok = r.Row, d.isOuter(1)
		default:
			if pair, ok = [2]row.Row{l.Row, r.Row}, d.mayMatch(key); ok && d.Cond != nil {
				var v row.Value
				v, problem = cond(l.Row, r.Row)
				ok = v.IsTrue() || problem != nil
			}
		}
		if !ok {
			return Change{}, false
		}
		if d.Kind == rel.Mark {
			pair[1] = marks[r != nil]
		}
		return Change{row.Row(d.appendRow(make([]byte, 0, 256), pair, problem)), 1}, true
	}, opts...)
}
