// Package analytic computes window functions over a sorted partition. Its functions throw their errors; see package
// fault.
//
// Both ends of a frame only advance. So a call takes time in proportion to the partition, unless it collects its rows.
package analytic

import (
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Partition has rows in the order of a window. The first column of a row is its first sort key, if there is one.
type Partition struct {
	rows   []row.Row
	groups []int // by row, the number of its group of peers
	starts []int // by group, its first row
}

// Add appends a row. IsPeer says that the order does not tell it from the one before.
func (p *Partition) Add(r row.Row, isPeer bool) {
	if !isPeer || p.rows == nil {
		p.starts = append(p.starts, len(p.rows))
	}
	p.rows, p.groups = append(p.rows, r), append(p.groups, len(p.starts)-1)
}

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

// Results returns a function for the result of a call at a row. It must be called for rows in ascending order.
func (p *Partition) Results(c Call) func(i int) row.Value {
	n := len(p.rows)
	switch c.Name {
	case "row_number":
		return func(i int) row.Value { return row.IntOf(int64(i + 1)) }
	case "rank":
		return func(i int) row.Value { return row.IntOf(int64(p.peersOf(i).from + 1)) }
	case "dense_rank":
		return func(i int) row.Value { return row.IntOf(int64(p.groups[i] + 1)) }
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
		of = p.accumulate(c)
	case c.Extreme != 0:
		of = p.extreme(c)
	case c.Fold != nil:
		of = p.fold(c)
	default:
		return func(i int) row.Value { return p.pick(c, i, frames.at(i)) }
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
func (p *Partition) pick(c Call, i int, f frame) row.Value {
	n := 1
	switch c.Name {
	case "last_value":
		n = max(1, f[0].len()+f[1].len()+f[2].len())
	case "nth_value":
		v := p.arg(c, i, 1)
		if v.IsNull() {
			return v
		}
		if n = int(v.N); n <= 0 {
			fault.Throw(c.At, "argument of nth_value must be greater than zero")
		}
	}
	for _, s := range f {
		if n <= s.len() {
			return p.arg(c, s.from+n-1, 0)
		}
		n -= s.len()
	}
	return row.Value{}
}
