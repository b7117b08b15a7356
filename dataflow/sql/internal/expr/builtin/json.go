package builtin

import (
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// container returns a jsonb that must be an "array" or an "object".
func (c *Site) container(a value, want string) row.JSON {
	j := row.JSON(a.S)
	if j.Type() != want {
		fault.Throw(c.At, "the jsonb %.40s is not an %s; check it with jsonb_typeof", j, want)
	}
	return j
}

// json returns j as the result, which is a jsonb or a text.
func (c *Site) json(j row.JSON) value {
	if c.Kind == row.JSONB || j == "" {
		return j.Value()
	}
	return only(j != "null", row.TextOf(j.Text()))
}

// Member returns a member of an object that is built from values.
func (c *Site) Member(key, v row.Value) row.Member {
	c.need(!key.IsNull(), "the key of an object must not be null")
	c.need(key.Kind != row.Array && key.Kind != row.JSONB, "the key of an object must not be an array or a jsonb")
	if key.Kind.IsTime() {
		key = row.TextOf(row.JSON(row.AppendJSON(nil, key, c.Zone)).Text())
	}
	return row.Member{Key: c.asText(key), Value: row.JSON(row.AppendJSON(nil, v, c.Zone))}
}
