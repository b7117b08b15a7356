package aggregate

import (
	"iter"
	"math"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// Moments has the count and the sums of pairs (y, x), and the sums of the products of their deviations.
type moments struct{ n, x, y, xx, yy, xy float64 }

// add adds a pair by the method of Youngs and Cramer, as PostgreSQL does. The conversions keep a processor from fusing
// operations.
func (m *moments) add(y, x float64) {
	m.n, m.x, m.y = m.n+1, m.x+x, m.y+y
	dx, dy, scale := float64(x*m.n)-m.x, float64(y*m.n)-m.y, 1/(m.n*max(m.n-1, 1))
	m.xx += float64(dx * dx * scale)
	m.yy += float64(dy * dy * scale)
	m.xy += float64(dx * dy * scale)
}

// result returns the aggregate with a name for one pair or more, and whether it is defined.
func (m moments) result(name string) (float64, bool) {
	switch name {
	case "corr":
		return m.xy / math.Sqrt(m.xx*m.yy), m.xx != 0 && m.yy != 0
	case "covar_pop":
		return m.xy / m.n, true
	case "covar_samp":
		return m.xy / (m.n - 1), m.n > 1
	case "regr_slope":
		return m.xy / m.xx, m.xx != 0
	case "regr_intercept":
		return (m.y - m.x*m.xy/m.xx) / m.n, m.xx != 0
	}
	if m.yy == 0 { // regr_r2 of a horizontal line
		return 1, m.xx != 0
	}
	return m.xy * m.xy / (m.xx * m.yy), m.xx != 0
}

// regression binds the statistics of two variables.
func regression(c call) {
	c.cast(0, row.Float8)
	c.cast(1, row.Float8)
	c.Type.Kind = row.Float8
	c.Fold = func(rows iter.Seq[[]row.Value]) row.Value {
		var m moments
		for r := range rows {
			if !r[0].IsNull() && !r[1].IsNull() {
				m.add(r[0].Float(), r[1].Float())
			}
		}
		c.inRange(!math.IsInf(m.xx, 0) && !math.IsInf(m.yy, 0))
		f, ok := m.result(c.Name)
		if !ok || m.n == 0 {
			return row.Value{}
		}
		return row.Canonical(row.FloatOf(f))
	}
}
