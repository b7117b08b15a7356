// Package analytic computes window functions over a sorted partition. Its functions throw their errors; see package
// fault.
//
// Both ends of a frame only advance. So a call takes time in proportion to the partition, unless it collects its rows.
// A [Window] tells which part of a partition is enough to compute some of its rows.
package analytic

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// An Entry is a row of a partition with its copies. Its first column is its first sort key, if there is one.
type Entry struct {
	Row    row.Row
	Peers  string // the same for the rows that the order does not tell apart
	Copies int64
}

// A Partition has consecutive rows in the order of a window, and the carry of those before them.
type Partition struct {
	calls  []Call
	carry  Carry
	rows   []row.Row
	groups []int  // by row, the number of its group of peers
	starts []int  // by group, its first row
	peers  string // of the last group
	isTied bool   // the first group has begun in the carry
}

// After returns a partition for the rows after a carry.
func (w *Window) After(c Carry) Partition { return Partition{calls: w.calls, carry: c} }

// Grow makes room for n rows.
func (p *Partition) Grow(n int) { p.rows, p.groups = slices.Grow(p.rows, n), slices.Grow(p.groups, n) }

// Add appends the copies of an entry.
func (p *Partition) Add(e Entry) {
	for range e.Copies {
		if len(p.rows) == 0 {
			p.isTied = p.carry.endsIn(e.Peers)
		}
		if len(p.rows) == 0 || e.Peers != p.peers {
			p.starts, p.peers = append(p.starts, len(p.rows)), e.Peers
		}
		p.rows, p.groups = append(p.rows, e.Row), append(p.groups, len(p.starts)-1)
	}
}

// Len returns the number of rows that were added.
func (p *Partition) Len() int { return len(p.rows) }

// startOf returns the first row of a group, which may be out of range.
func (p *Partition) startOf(group int64) int {
	if group >= int64(len(p.starts)) {
		return len(p.rows)
	}
	return p.starts[max(group, 0)]
}

func (p *Partition) peersOf(i int) span {
	return span{p.starts[p.groups[i]], p.startOf(int64(p.groups[i]) + 1)}
}

// A Call is a window function with the indexes of its columns.
type Call struct {
	*rel.Call
	Columns      []int // of its arguments
	FilterColumn int   // or -1
}

// Results returns a function for the result of the window's k-th call at a row. It must be called for rows in ascending
// order, and p must have all rows within their reach.
func (p *Partition) Results(k int) func(i int) row.Value {
	c, n := p.calls[k], len(p.rows)
	var carried part
	if p.carry.parts != nil {
		carried = p.carry.parts[k]
	}
	switch c.Name {
	case "row_number":
		return func(i int) row.Value { return row.IntOf(carried.Count + int64(i+1)) }
	case "rank":
		return func(i int) row.Value {
			if p.isTied && p.groups[i] == 0 {
				return row.IntOf(carried.N + 1)
			}
			return row.IntOf(carried.Count + int64(p.peersOf(i).from+1))
		}
	case "dense_rank":
		if p.isTied {
			carried.Count--
		}
		return func(i int) row.Value { return row.IntOf(carried.Count + int64(p.groups[i]+1)) }
	case "percent_rank":
		return func(i int) row.Value { return row.FloatOf(float64(p.peersOf(i).from) / float64(max(n-1, 1))) }
	case "cume_dist":
		return func(i int) row.Value { return row.FloatOf(float64(p.peersOf(i).to) / float64(n)) }
	case "ntile":
		return func(i int) row.Value { return p.tile(c, i) }
	case "lag", "lead":
		return func(i int) row.Value { return p.neighbor(c, i) }
	}

	frames := newFramer(p, c.Extent)
	var of func(frame) row.Value
	switch {
	case c.Add != nil:
		of = p.accumulate(c, carried.Acc)
	case c.Extreme != 0:
		of = p.extreme(c, carried.value)
	case c.Fold != nil:
		of = p.fold(c)
	default:
		return func(i int) row.Value { return p.pick(c, i, frames.at(i), carried) }
	}
	return func(i int) row.Value { return of(frames.at(i)) }
}

func (p *Partition) arg(c Call, i, n int) row.Value { return p.rows[i].At(c.Columns[n]) }

// tile computes ntile. The first buckets take the remainder.
func (p *Partition) tile(c Call, i int) row.Value {
	buckets := p.arg(c, 0, 0)
	if buckets.IsNull() {
		return buckets
	}
	if buckets.N <= 0 {
		fault.Throw(c.At, "argument of ntile must be greater than zero")
	}
	size, larger := len(p.rows)/int(buckets.N), len(p.rows)%int(buckets.N)
	bucket := i / (size + 1)
	if bucket >= larger {
		bucket = (i - larger) / size
	}
	return row.Value{Kind: row.Int4, N: int64(bucket + 1)}
}

// neighbor computes lag and lead, with all three arguments.
func (p *Partition) neighbor(c Call, i int) row.Value {
	offset := p.arg(c, i, 1)
	if c.Name == "lag" {
		offset.N = -offset.N
	}
	switch j := int64(i) + offset.N; {
	case offset.IsNull():
		return row.Value{}
	case j < 0 || j >= int64(len(p.rows)):
		return p.arg(c, i, 2)
	default:
		return p.arg(c, int(j), 0)
	}
}

// pick computes first_value, last_value and nth_value.
func (p *Partition) pick(c Call, i int, f frame, carried part) row.Value {
	n := 1
	switch c.Name {
	case "last_value":
		n = f[0].len() + f[1].len() + f[2].len()
	case "nth_value":
		v := p.arg(c, i, 1)
		if v.IsNull() {
			return v
		}
		if n = int(v.N); n <= 0 {
			fault.Throw(c.At, "argument of nth_value must be greater than zero")
		}
	}
	if n -= int(carried.Count); n <= 0 {
		return carried.value
	}
	for _, s := range f {
		if n <= s.len() {
			return p.arg(c, s.from+n-1, 0)
		}
		n -= s.len()
	}
	return row.Value{}
}
