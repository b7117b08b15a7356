package steps

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Top describes the step that ranks. It emits rows of its input, with the rank if ShowsRank is set. Rows that the
// order does not tell apart are in the order of their encodings.
type Top struct {
	Query string
	Order []rel.Sort
	// OrderColumns has the indexes of the order's values in a row. If it is nil, they come before each row.
	OrderColumns       []int
	Rank               string
	Offset, Limit      int64
	ShowsRank, Appends bool
	IsPacked           bool    // rows that update are stored in a [tree]
	Closing            Closing // may be nil
}

// takesFirst reports whether any rows will do, so that later ones need not replace the first.
func (d *Top) takesFirst() bool { return d.Appends && len(d.Order) == 0 && d.Rank == "row_number" }

// Add adds the step.
func (d *Top) Add(in Keyed, name string, opts ...dataflow.Option) Stream {
	return dataflow.Process(in, name, func() *top {
		t := &top{
			Top: d, sorter: d.newSorter(),
			best: dataflow.NewValue[ranking]("best", query(d.Query)), fresh: dataflow.NewList[item]("fresh"),
		}
		if !d.Appends {
			t.all = newOrdered("rows", d.IsPacked)
		}
		return t
	}, visited(opts)...)
}

// A sorter computes the sort keys for a [Top].
type sorter struct {
	order   []rel.Sort
	columns []int
	isOrder []bool // by column, up to the last of these
	offsets []int
	values  []row.Value
	key     []byte
}

func (d *Top) newSorter() sorter {
	s := sorter{order: d.Order, columns: d.OrderColumns, values: make([]row.Value, len(d.Order))}
	if s.columns != nil {
		width := slices.Max(s.columns) + 1
		s.isOrder, s.offsets, s.values = make([]bool, width), make([]int, width+1), make([]row.Value, width)
		for _, i := range s.columns {
			s.isOrder[i] = true
		}
	}
	return s
}

// split returns the sort key and the row of an input. The key is valid until the next call.
func (s *sorter) split(in row.Row) (key string, r row.Row) {
	if s.columns == nil {
		r = in.Decode(s.values)
		s.key = appendOrder(s.key[:0], s.order, s.values)
		return text(s.key), r
	}
	in.Locate(s.offsets, s.isOrder, s.values)
	b := s.key[:0]
	for i, o := range s.order {
		b = row.AppendOrder(b, s.values[s.columns[i]], o.Descending, o.NullsFirst)
	}
	s.key = b
	return text(b), in
}

type top struct {
	*Top
	visitor
	sorter
	best dataflow.Value[ranking] // at the last barrier
	// fresh has the rows since then that may belong to the best. If rows update, it only marks the key as changed.
	fresh dataflow.List[item]
	all   ordered // zero if rows only append

	buf      []byte
	old, now []item
	rows     row.Builder
}

// A ranking has the rows up to the limit.
type ranking struct {
	Items row.Row // three values for each
	// Last is the greatest sort key that a row needs to change them, or is "" while there is room.
	Last string
}

// An item is a sort key followed by a row, as in a [sorted].
type item struct {
	Key    string
	Cut    int
	Weight int64
}

func (it item) row() row.Row { return row.Row(it.Key[it.Cut:]) }

// doubt returns the doubt of a row, or NULL. A row in doubt ends its ranking, and stands for all rows from it on.
func (d *Top) doubt(r row.Row) row.Value {
	if d.Appends { // only rows that update can be flawed
		return row.Value{}
	}
	return doubtOf(r)
}

func (r ranking) appendItems(to []item) []item {
	for rest := r.Items; rest != ""; {
		var v [3]row.Value
		rest = rest.Decode(v[:])
		to = append(to, item{v[0].S, int(v[1].N), v[2].N})
	}
	return to
}

// Process implements [dataflow.Processor].
func (t *top) Process(c *context, in Change) error {
	best, found, err := t.best.Lookup(c)
	check(err)
	switch t.reason {
	case listing:
		t.emit(c, nil, best.appendItems(nil), c.Time())
		return nil
	case settling:
		return t.settle(c, best)
	}

	if t.takesFirst() && (best.Last != "" || int64(must(t.fresh.Len(c))) >= t.Limit) {
		return nil
	}
	key, rest := t.split(in.Row)
	matters := best.Last == "" || key <= best.Last
	if isFailed(t.doubt(rest)) { // it goes first
		key, matters = string(make([]byte, len(t.Order)+len(rest))), true
	}
	if !t.Appends {
		t.buf = append(append(t.buf[:0], key...), rest...)
		t.all.add(c, text(t.buf), placed{in.Weight, len(key)})
	}
	if !matters {
		return nil
	}
	waiting := int64(must(t.fresh.Len(c)))
	if waiting == 0 {
		if t.Closing != nil && !found && !t.Closing.open(c) {
			return nil
		}
		t.touch(c.Key())
	} else if !t.Appends {
		return nil
	}
	check(t.fresh.Append(c, item{key + string(rest), len(key), 1}))
	// Ties can keep any number of rows, so they are sorted only when that number is a power of two.
	if waiting++; waiting/4 >= t.Limit && waiting&(waiting-1) == 0 && t.Limit > 0 {
		return t.thin(c, best)
	}
	return nil
}

// thin drops the fresh rows that other fresh ones push beyond the limit, and tightens the bound for further rows. So
// memory does not grow with the time between barriers.
func (t *top) thin(c *context, best ranking) error {
	isFull := t.rank(c, ranking{})
	for _, it := range t.now {
		check(t.fresh.Append(c, it))
	}
	if !isFull {
		return nil
	}
	last := t.now[len(t.now)-1]
	best.Last = last.Key[:last.Cut]
	return t.best.Set(c, best)
}

// A ranker counts ranks.
type ranker struct {
	rows, rank int64
	previous   string
}

// next returns the rank of the first copy of the next item.
func (r *ranker) next(function string, it item) int64 {
	switch isPeer := r.rows > 0 && it.Key[:it.Cut] == r.previous; {
	case function == "row_number" || function == "rank" && !isPeer:
		r.rank = r.rows + 1
	case !isPeer:
		r.rank++
	}
	r.rows, r.previous = r.rows+it.Weight, it.Key[:it.Cut]
	return r.rank
}

// rank sets old and now to the best items before and after the fresh ones, and reports whether these reach the limit.
func (t *top) rank(c *context, best ranking) (isFull bool) {
	var r ranker
	take := func(it item) bool {
		rank := r.next(t.Rank, it)
		if it.Weight < 0 {
			t.err = errNegative
		}
		if rank > t.Limit {
			return false
		}
		if isFailed(t.doubt(it.row())) {
			t.now, r.rank = append(t.now, item{it.Key, it.Cut, 1}), t.Limit
			return false
		}
		if t.Rank == "row_number" {
			it.Weight = min(it.Weight, t.Limit-rank+1)
		}
		if last := len(t.now) - 1; last >= 0 && t.now[last].Key == it.Key {
			t.now[last].Weight += it.Weight
		} else {
			t.now = append(t.now, it)
		}
		return true
	}

	t.old, t.now = best.appendItems(t.old[:0]), t.now[:0]
	if t.Appends {
		all := append(t.now, t.old...)
		for _, it := range t.fresh.All(c) {
			all = append(all, it)
		}
		slices.SortFunc(all, func(a, b item) int { return strings.Compare(a.Key, b.Key) })
		for t.now = all[:0]; len(all) > 0 && take(all[0]); {
			all = all[1:]
		}
	} else {
		for key, p := range t.all.from(c, "") {
			if !take(item{key, p.Cut, p.Weight}) {
				break
			}
		}
	}
	check(t.fresh.Clear(c))
	return r.rank >= t.Limit || t.Rank != "dense_rank" && r.rows >= t.Limit
}

func (t *top) settle(c *context, best ranking) error {
	if t.Limit == rel.NoLimit { // there is nothing to drop before the key closes
		return nil
	}
	isFull := t.rank(c, best)
	if t.Closing == nil {
		t.emit(c, t.old, t.now, c.Time())
	}
	if len(t.now) == 0 {
		return t.best.Clear(c)
	}
	b := t.buf[:0] // state copies it
	for _, it := range t.now {
		b = row.Append(b, row.Value{Kind: row.Bytea, S: it.Key})
		b = row.Append(row.Append(b, row.IntOf(int64(it.Cut))), row.IntOf(it.Weight))
	}
	t.buf, best = b, ranking{Items: row.Row(text(b))}
	if last := t.now[len(t.now)-1]; isFull && t.takesFirst() {
		best.Last = "full"
	} else if isFull {
		best.Last = last.Key[:last.Cut]
	}
	return t.best.Set(c, best)
}

// A run has the copies of an item that the result shows: count of them, the first with a rank.
type run struct{ rank, count int64 }

func (t *top) runOf(r *ranker, it item) run {
	x := run{r.next(t.Rank, it), it.Weight}
	if isFailed(t.doubt(it.row())) {
		return run{count: 1}
	}
	if hidden := t.Offset - x.rank + 1; hidden > 0 && t.Rank == "row_number" {
		x = run{t.Offset + 1, max(x.count-hidden, 0)}
	} else if hidden > 0 {
		x.count = 0
	}
	if !t.ShowsRank {
		x.rank = 0
	}
	return x
}

// emit emits the difference of two rankings.
func (t *top) emit(c *context, old, now []item, at time.Time) {
	var oldRanks, newRanks ranker
	for len(old)+len(now) > 0 {
		var it item
		var before, after run
		isOld := len(now) == 0 || len(old) > 0 && old[0].Key <= now[0].Key
		if isOld {
			it, before, old = old[0], t.runOf(&oldRanks, old[0]), old[1:]
		}
		if !isOld || len(now) > 0 && now[0].Key == it.Key {
			it, after, now = now[0], t.runOf(&newRanks, now[0]), now[1:]
		}
		if before != after {
			t.emitRun(c, it, before, -1, at)
			t.emitRun(c, it, after, 1, at)
		}
	}
}

func (t *top) emitRun(c *context, it item, x run, weight int64, at time.Time) {
	for range x.count {
		b := append(t.rows.Begin(), it.row()...)
		if t.ShowsRank {
			b = row.Append(b, cmp.Or(t.doubt(it.row()), row.IntOf(x.rank)))
		}
		c.EmitAt(Change{t.rows.End(b), weight}, at)
		if t.Rank == "row_number" {
			x.rank++
		}
	}
}

// OnTimer closes a key.
func (t *top) OnTimer(c *context, at time.Time) error {
	t.rank(c, must(t.best.Get(c)))
	t.emit(c, nil, t.now, at.Add(-1))
	return t.best.Clear(c)
}
