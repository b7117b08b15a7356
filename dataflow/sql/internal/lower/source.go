package lower

import (
	"context"
	"errors"
	"fmt"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/steps"
)

// read returns the input of a table. One with a key has a Table.
func (f *Flow) read(t *rel.Source) connector.Source {
	if in, ok := f.sources[t]; ok {
		return in
	}
	f.builder.At(t.At.Position())
	t.Stored = []dataflow.Option{version("list of columns", declaration(t)), func(s *plan.Step) { s.Reloads = true }}
	if t.EventTime != nil {
		t.Stored = append(t.Stored, dataflow.InOrder())
	}
	in, err := t.Connector.Read(f.g, &t.Table)
	checkConnector(t.At, &t.Table, err)
	if t.Key != nil && in.Table == nil {
		keyed := dataflow.KeyBy(*in.Rows, t.Step+"/keyed", t.KeyOf,
			dataflow.Parallelism(f.builder.Parallelism(*in.Rows)))
		in.Table = new(dataflow.Upsert(keyed, t.Step+"/rows", func(r row.Row) (row.Row, bool) {
			return r, true
		}, t.Stored...))
	}
	f.sources[t] = in
	return in
}

// checkConnector throws the first mistake that a connector has found in a table.
func checkConnector(at fault.Pos, t *connector.Table, err error) {
	fault.Check(at, t.Options.Err())
	if _, ok := err.(*fault.Error); err != nil && !ok {
		err = &fault.Error{At: at, Err: fmt.Errorf("table %s: %w", t.Name, err), IsSecret: true}
	}
	fault.Check(at, err)
	fault.Check(at, t.Options.Unasked())
}

// declaration returns a hash of the settings that the stored rows of a table depend on.
func declaration(t *rel.Source) string {
	parts := []string{fmt.Sprint(t.Key)}
	for _, c := range t.Columns {
		parts = append(parts, c.Name, c.Type.Identity())
	}
	return hash(parts...)
}

func (f *Flow) scan(n *rel.Node) stream {
	t, in := n.Source, f.read(n.Source)
	s := stream{texts: map[expr.ID]string{}, zone: f.catalog.Zone}
	s.origin, s.digest = hash(t.Name), hash(t.Name)
	switch {
	case t.Key != nil:
		s.from = in.Table.Updates()
	case in.Bag != nil:
		s.from = in.Bag.Updates()
	default:
		s.from, s.grows, s.isTimed = *in.Rows, t.Name, n.Clock != nil
	}
	if t.Key != nil || in.Bag != nil {
		s.updates, s.hasTable, s.isStored, s.isCorrectable = true, true, true, true
	}
	for i, c := range t.Columns {
		s.add(n.New[i], t.Name+"."+c.Name)
		if c.IsUnused {
			s.names[i] = ""
		}
	}
	if s.isTimed {
		s.setTiming(n.Clock, timing{})
	}
	return s
}

// unit returns one row without columns: the aggregate of no rows.
func (f *Flow) unit(n *rel.Node) stream {
	s := f.step(n.At, "constant", "one row")
	s.digest, s.hasTable = hash(s.query), true
	none := s.output(dataflow.Read(f.g, s.name+"/none", nothing{}, dataflow.ReadParallelism[row.Row](1)))
	d := &steps.Group{Query: s.query, Aggregates: steps.NewAggregates(nil, false), IsGlobal: true}
	out := s.output(d.Add(s.keyed(none, "in", nil, nil), s.name, s.stores(false)))
	s.checked(&out, steps.Problem{})
	return out
}

// nothing is a source without splits.
type nothing struct{}

func (nothing) Splits(context.Context) ([]operator.Split, error) { return nil, nil }
func (nothing) Grows() bool                                      { return false }
func (nothing) Replayable() bool                                 { return true }

func (nothing) Open(context.Context, operator.Split, []byte) (dataflow.Reader[row.Row], error) {
	return nil, errors.ErrUnsupported
}
