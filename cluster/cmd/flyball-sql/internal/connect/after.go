package connect

import (
	"fmt"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
)

// results are the tables that a script has written so far.
type results []dataflow.Table[row, row]

// add returns the rows for the sink of a further table. With the option after_others they are held back whenever those
// of an earlier table are, so they can tell how far all have come.
//
// A step is incomplete if one of its inputs is. So an input without records from each earlier table is enough.
func (r *results) add(rows dataflow.Table[row, row], t *connector.Table) dataflow.Table[row, row] {
	if !t.Options.Bool("after_others", false) || len(*r) == 0 {
		*r = append(*r, rows)
		return rows
	}
	var others []dataflow.Stream[update]
	for i, earlier := range *r {
		name := fmt.Sprintf("%s/after-%d", t.Step, i+1)
		others = append(others, dataflow.Filter(earlier.Updates(), name, func(update) bool { return false }))
	}
	return dataflow.TableOf(dataflow.Union(rows.Updates(), t.Step+"/after", others...))
}
