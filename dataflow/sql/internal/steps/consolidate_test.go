package steps

import (
	"slices"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

type collector struct {
	operator.Outbox
	changes []Change
}

func (c *collector) Emit(_ int, b operator.Batch) error {
	c.changes = append(c.changes, b.(*operator.Records[Change]).Values...)
	return nil
}

func TestCalcCancelsUpdates(t *testing.T) {
	bigint := row.Type{Kind: row.Int8}
	columns := []*expr.Expr{expr.Column(1, bigint, fault.Pos{}), expr.Column(2, bigint, fault.Pos{})}
	c := (&Calc{Columns: columns, Values: columns[:1], Updates: true}).New(operator.NewPool[Change]())
	for _, test := range []struct {
		versions [][2]int64 // of a row
		want     []Change
	}{
		{[][2]int64{{1, 1}, {1, 2}}, nil},
		{[][2]int64{{1, 2}, {2, 2}, {3, 2}}, []Change{{row.Of(row.IntOf(1)), -1}, {row.Of(row.IntOf(3)), 1}}},
		{[][2]int64{{3, 2}, {4, 2}, {3, 3}}, nil},
	} {
		in, out := operator.NewPool[Update]().New().(*operator.Records[Update]), new(collector)
		version := func(i int) row.Row { return row.Of(row.IntOf(test.versions[i][0]), row.IntOf(test.versions[i][1])) }
		for i := range len(test.versions) - 1 {
			in.Append(Update{Kind: dataflow.Changed, Before: version(i), After: version(i + 1)}, 0)
		}
		if err := c.Process(0, in, out); err != nil || !slices.Equal(out.changes, test.want) {
			t.Errorf("%v: got %v, %v; want %v", test.versions, out.changes, err, test.want)
		}
	}
}
