package semantics

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
)

const (
	orImport    = "; or let IMPORT FOREIGN SCHEMA declare the table with its own types"
	importAgain = "import the schema again, or correct CREATE TYPE"
)

func (c *column) importIf(differs bool) string {
	if !differs {
		return ""
	}
	return c.cause("has other rules than %s; declare it with that type", c.script.Type) + orImport
}

// declaredDifference is like typeDifference, for a column whose type the script has declared. An enum may have gained
// labels since then: a query fails when it has to order one of those.
func (c *column) declaredDifference(u dynamic.Use) string {
	d := c.script.Declared
	switch {
	case !d.IsEnum:
		return c.importIf(d.Name != c.typeName && u.Op != dynamic.Read)
	case c.labels == nil && d.Labels != nil:
		return c.importIf(u.Op == dynamic.Order || compares(u) && !c.hasOneText())
	}
	var positions []int
	for _, label := range d.Labels {
		i := slices.Index(c.labels, label)
		if i < 0 { // it may have been renamed, which changes rows without a trace in the log
			return c.cause("has no label %s, which the script declares; %s", quote(label), importAgain)
		}
		positions = append(positions, i)
	}
	if u.Op == dynamic.Order && !slices.IsSorted(positions) {
		return c.cause("has its labels in another order than the script; %s", importAgain)
	}
	return ""
}

// labelDifference returns the cause and the remedy if a use would fail for a label of the database, or else "".
func (c *column) labelDifference(u dynamic.Use) string {
	d := c.script.Declared
	if d == nil || u.IsDerived || u.Op != dynamic.Order {
		return ""
	}
	for _, label := range c.labels {
		if !slices.Contains(d.Labels, label) {
			return c.cause("has a label %s that the script lacks and cannot order; %s", quote(label), importAgain)
		}
	}
	return ""
}
