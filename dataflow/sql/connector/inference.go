package connector

import (
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// An Inference says why a column has got its type from a sample of its files.
type Inference struct {
	Column string
	Type   row.Type
	// Decisive is the last cell that has changed the type, and Earlier the one before. Earlier is nil if all cells
	// agree, and both are nil if none has a value.
	Decisive, Earlier *Cell
}

// A Cell is a value in a file.
type Cell struct {
	Text string // the beginning of it
	File string
	Line int64
}

// Explain returns the reason for the type, as an error whose cells are private.
func (i *Inference) Explain() error {
	switch {
	case i.Decisive == nil:
		return fmt.Errorf("column %q was inferred as %v, because the sample has no value in it", i.Column, i.Type)
	case i.Earlier == nil:
		return fmt.Errorf("column %q was inferred as %v from %w, its first value", i.Column, i.Type, i.Decisive.quote())
	}
	return fmt.Errorf("column %q was inferred as %v because of %w, after %w", i.Column, i.Type, i.Decisive.quote(),
		i.Earlier.quote())
}

func (c *Cell) quote() error {
	return operator.Errorf("%q (%s, line %d)", operator.Private(c.Text), c.File, c.Line)
}

// Inferences has the inferences of a script's tables, by the names of the table and the column.
//
// They have private values, so they are not a part of the script's expansion, which is stored and shown. Only the
// process that has read the sample knows them. That is also the one which meets the mistakes in a script.
type Inferences map[string]map[string]*Inference

// Inferred is a [Connector] together with the inferences of its tables.
type Inferred struct {
	Connector
	Inferences Inferences
}
