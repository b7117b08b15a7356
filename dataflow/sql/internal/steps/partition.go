package steps

import (
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/analytic"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Partition describes the step of window functions on any rows. Its input and output are as for an [Over]. At a
// barrier it computes the stretches of each partition that its changes concern, and emits the rows whose results
// differ. That needs an [outline]; without one, the stretch is the whole partition.
type Partition struct {
	Query string
	// Order begins with the window's own, which has Peers elements. The others only break ties.
	Order      []rel.Sort
	Peers      int
	Aggregates *Aggregates
}

// Add adds the step.
func (d *Partition) Add(in Keyed, name string, opts ...dataflow.Option) Stream {
	return dataflow.Process(in, name, func() *partition {
		p := &partition{
			Partition: d, values: make([]row.Value, len(d.Order)+len(d.Aggregates.Inputs)),
			results:   make([]row.Value, len(d.Aggregates.calls)+1),
			isChanged: dataflow.NewValue[bool]("partitions", query(d.Query)),
			members:   dataflow.NewSortedMap[string, windowRow]("rows"),
		}
		var calls []analytic.Call
		for _, c := range d.Aggregates.calls {
			call := analytic.Call{Call: c.Call, FilterColumn: -1}
			for _, i := range c.args {
				call.Columns = append(call.Columns, len(d.Order)+i)
			}
			if c.filter >= 0 {
				call.FilterColumn = len(d.Order) + c.filter
			}
			calls = append(calls, call)
		}
		p.window = analytic.NewWindow(calls)
		return p
	}, visited(opts)...)
}

type partition struct {
	*Partition
	visitor
	isChanged dataflow.Value[bool]                  // for each partition with rows
	members   dataflow.SortedMap[string, windowRow] // by the sort key, followed by the row
	window    *analytic.Window
	outlines

	values, results []row.Value
	buf             []byte
	rows            row.Builder
}

// rowsScanned names the counter of the rows that the step has read from large partitions.
const rowsScanned = "scanned"

type windowRow struct {
	Weight       int64
	PeerCut, Cut int     // the lengths of the sort key without and with the ties
	Shown        row.Row // the results of each copy at the last barrier
}

func (r windowRow) entry(key string) analytic.Entry {
	return analytic.Entry{Row: row.Row(key[r.Cut:]), Peers: key[:r.PeerCut], Copies: r.Weight}
}

// Process implements [dataflow.Processor].
func (p *partition) Process(c *context, in Change) error {
	switch p.reason {
	case listing:
		for key, r := range p.members.All(c) {
			p.emit(c, key[r.Cut:], "", r.Shown)
		}
		return nil
	case settling:
		return p.settle(c)
	}

	if !must(p.isChanged.Get(c)) {
		p.touch(c.Key())
		check(p.isChanged.Set(c, true))
	}
	in.Row.Decode(p.values[:len(p.Order)])
	peers := appendOrder(p.buf[:0], p.Order[:p.Peers], p.values)
	all := appendOrder(peers, p.Order[p.Peers:], p.values[p.Peers:])
	p.buf = append(all, in.Row...)
	if p.noteFlaws(nil, in.Row) != nil {
		p.outlines.take(c.Key())
	}
	p.outlines.note(c.Key(), text(p.buf))
	r, _, err := p.members.Get(c, text(p.buf))
	check(err)
	return p.members.Put(c, text(p.buf), windowRow{r.Weight + in.Weight, len(peers), len(all), r.Shown})
}

func (p *partition) settle(c *context) error {
	if o := p.outlines.take(c.Key()); o != nil {
		return p.settleChanges(c, o)
	}
	s, o, err := p.readAll(c)
	if err != nil {
		return err
	}
	p.compute(c, &s)
	switch n := s.rows.Len(); {
	case n == 0:
		return p.isChanged.Clear(c)
	case n >= minOutlined:
		c.Count(rowsScanned, n)
	}
	if o != nil {
		p.outlines.put(c.Key(), o, must(p.members.Len(c)))
	}
	return p.isChanged.Set(c, false)
}

// settleChanges is settle for a partition with an outline. At least half of its entries have not changed.
func (p *partition) settleChanges(c *context, o *outline) error {
	n := 0
	for changed := o.takeChanges(); len(changed) > 0; {
		s, rest, err := p.readAround(c, o, changed)
		if err != nil {
			return err
		}
		p.compute(c, &s)
		changed, n = rest, n+s.rows.Len()
	}
	c.Count(rowsScanned, n)
	p.outlines.put(c.Key(), o, must(p.members.Len(c)))
	return p.isChanged.Set(c, false)
}

// compute gives the entries of a stretch their results.
func (p *partition) compute(c *context, s *stretch) {
	results := make([]func(int) row.Value, len(p.Aggregates.calls))
	for i := range results {
		if failed := s.failed; failed != nil && isFailed(failed[i]) {
			results[i] = func(int) row.Value { return failed[i] }
		} else {
			results[i] = s.rows.Results(i)
		}
	}

	n := s.before
	for key, r := range p.members.From(c, s.first) {
		p.buf = p.buf[:0]
		for range r.Weight {
			p.buf = p.Aggregates.appendResults(p.buf, func(i int) row.Value { return results[i](n) })
			n++
		}
		p.update(c, key, r, row.Row(text(p.buf)))
		if key == s.last {
			break
		}
	}
}

// update gives a row its new results.
func (p *partition) update(c *context, key string, r windowRow, now row.Row) {
	if now == r.Shown && r.Weight > 0 {
		return
	}
	old := r.Shown
	r.Shown = own(now)
	p.emit(c, key[r.Cut:], old, r.Shown)
	if r.Weight == 0 {
		check(p.members.Delete(c, key))
	} else {
		check(p.members.Put(c, key, r))
	}
}

// emit emits the difference between two lists of results for the copies of a row.
func (p *partition) emit(c *context, in string, old, now row.Row) {
	next := func(list row.Row) (first, rest row.Row) {
		if list != "" {
			rest = list.Decode(p.results)
		}
		return list[:len(list)-len(rest)], rest
	}
	for old != now {
		var before, after row.Row
		before, old = next(old)
		after, now = next(now)
		columns := row.Row(in).Decode(p.values)
		if before != after && before != "" {
			c.Emit(Change{p.rows.Concat(columns, before), -1})
		}
		if before != after && after != "" {
			c.Emit(Change{p.rows.Concat(columns, after), 1})
		}
	}
}
