package builtin

import (
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// Populate sets out to the members of an object, as json_to_record does.
func (c *Site) Populate(object row.Value, columns []row.Field, out []row.Value) {
	j := c.rawContainer(object, "object")
	for i, column := range columns {
		out[i] = c.populated(c.rawMember(j, column.Name), column.Type)
	}
}

// PopulateEach calls Populate and then yield for each object of an array.
func (c *Site) PopulateEach(array row.Value, columns []row.Field, out []row.Value, yield func()) {
	for _, j := range c.rawContainer(array, "array").All {
		c.Populate(value{Kind: array.Kind, S: string(j)}, columns, out)
		yield()
	}
}

func (c *Site) populated(j row.RawJSON, t row.Type) value {
	switch {
	case j == "" || j == "null":
		return value{}
	case t.Kind == row.Array && j[0] != '"':
		var all []value
		for _, e := range c.rawContainer(row.JSONTextOf(string(j)), "array").All {
			if e[0] == '[' {
				c.Check(row.ErrDimensions)
			}
			all = append(all, c.populated(e, t.Element()))
		}
		return row.ArrayOf(all...)
	case t.Kind.IsJSON() && j[0] == '"':
		return value{Kind: t.Kind, S: string(row.AppendJSON(nil, row.TextOf(c.rawText(j)), nil))}
	}
	return c.must(c.DateOrder.Parse(c.rawText(j), t, c.Zone))
}
