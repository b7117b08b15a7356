package bind

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
)

// inferences has, for each column whose type comes from inferred columns of tables, the reasons for their types.
type inferences map[expr.ID][]*connector.Inference

// declare records the inferences of a new table's columns, and gives the table its own connector.
func (all inferences) declare(t *table) {
	c, ok := t.Connector.(connector.Inferred)
	if !ok {
		return
	}
	t.Connector = c.Connector
	for i, self := range t.stored() {
		if inference := c.Inferences[t.Name][t.Columns[i].Name]; inference != nil {
			t.Columns[i].Inference, all[self.Column] = inference, []*connector.Inference{inference}
		}
	}
}

// derive gives a new column the inferences of the expressions that it is computed from.
func (all inferences) derive(column *expr.Expr, from []*expr.Expr) {
	if len(all) > 0 {
		all[column.Column] = all.of(expr.TypeSources(column.Type, from...))
	}
}

// of returns the inferences of some columns, each once.
func (all inferences) of(columns []expr.ID) (found []*connector.Inference) {
	for _, id := range columns {
		for _, inference := range all[id] {
			if !slices.Contains(found, inference) {
				found = append(found, inference)
			}
		}
	}
	return found
}

// Inferences returns the reasons for the inferred types that an error involves. Mixed columns come first,
// because one of their cells is the likely cause.
func (c *Catalog) Inferences(err *fault.Error) []*connector.Inference {
	var mixed, others []*connector.Inference
	for _, inference := range c.inferences.of(apply(err.Columns, func(id int) expr.ID { return expr.ID(id) })) {
		if inference.Earlier != nil {
			mixed = append(mixed, inference)
		} else {
			others = append(others, inference)
		}
	}
	return append(mixed, others...)
}
