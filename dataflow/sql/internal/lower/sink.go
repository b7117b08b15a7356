package lower

import (
	"cmp"
	"iter"
	"slices"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/steps"
)

func (f *Flow) sink(t *rel.Sink, in stream) {
	deriveKey(t, in)
	values := slices.Clone(t.Query.Exprs)
	var keys []*expr.Expr
	for _, i := range t.Key {
		keys = append(keys, values[i])
	}
	closer := in.closerOf(keys)
	for i, c := range t.Columns {
		if c.NotNull {
			values[i] = notNull(values[i], t, c.Name)
		}
	}
	if t.Use == rel.Printed && in.updates {
		t.Changes = cmp.Or(t.Changes, "weights")
	}

	switch {
	case t.Use == rel.Kept && (t.Key == nil || t.Changes != ""):
		fault.Throw(t.At, "%s is looked up by key; give it WITH (key = 'column'), and no option changes; for a single "+
			"row, select a constant as the key", t.Name)
	case t.Changes == "weights" && t.Key != nil && t.Use != rel.Printed:
		fault.Check(t.At, t.Options.Fail("changes", "rows with weights have no key; remove the key, or use 'debezium'"))
	case t.Changes != "":
		f.changes(t, in, keys, values)
	case t.IsBag:
		f.bag(t, in, values)
	case keys != nil && closer != nil && t.Use != rel.Kept && !t.IsKeyDerived:
		s := f.step(t.At, "unique", in.list("by", keys)+closer.String(), in)
		out := s.output(s.net(t).Unique(s.keyed(in, "in", keys, values), s.name, closer.closing(), s.timed()))
		f.addColumns(&out, t)
		f.append(t, out, out.layout)
	case keys != nil && t.Use != rel.Printed:
		s := f.step(t.At, "net", in.list("", values)+in.list("by", keys), in)
		table := dataflow.TableOf(s.updatesOf(t, in, keys, values))
		checkConnector(t.At, &t.Table, t.Connector.Upsert(table, &t.Table, tableOptions(t)...))
	case in.updates && t.Use == rel.Passed:
		fault.Throw(t.At, "the result of %s updates; use sql.Table, or group by a window of event time", t.Name)
	case in.updates && t.IsKeyDerived: // the connector can replace rows
		fault.Throw(t.At, "the result of the query updates, and has no key by which %s could replace rows; give the "+
			"table a PRIMARY KEY (after AS, the option key); for a single row, select a constant as the key", t.Name)
	case in.updates:
		fault.Throw(t.At, "the result of the query updates, and %s can only append; give it a PRIMARY KEY (after AS, "+
			"the option key) if its connector can replace rows, or the option changes = 'weights' or 'debezium', or "+
			"group by a window on the column of the option event_time", t.Name)
	default:
		f.append(t, in, values)
	}
}

// deriveKey gives the query's key to a sink that needs one and declares none, or else makes the sink a bag if possible.
// With the option others, a table also equals a result that only appends.
func deriveKey(t *rel.Sink, in stream) {
	if t.Key != nil || t.Changes != "" {
		return
	}
	_, isKeeper := t.Connector.(connector.Keeper)
	hasBags := connector.HasBags(t.Connector)
	if t.Use == rel.Kept || isKeeper && in.updates || hasBags && t.Options.Text("others") != "" {
		t.Key, _ = rel.KeyOf(t.Query)
		t.IsKeyDerived, t.IsBag = true, t.Key == nil && hasBags
		if hasBags {
			t.Identity = rel.IdentityOf(t.Query, t.Key)
		}
	}
}

// bag writes a table that may have duplicate rows.
func (f *Flow) bag(t *rel.Sink, in stream, values []*expr.Expr) {
	s := f.step(t.At, "net", "copies"+in.list("", values), in)
	if !in.isStored {
		s.unbounded(in.grows, "each distinct row from %[1]s; read recent(%[1]s, interval)")
	}
	table := dataflow.TableOf(s.net(t).Copies(s.keyed(in, "in", steps.Whole(values), nil), s.name, s.stores(true)))
	checkConnector(t.At, &t.Table, t.Connector.Upsert(table, &t.Table, tableOptions(t)...))
}

// tableOptions returns the options of a sink whose rows come from a table.
func tableOptions(t *rel.Sink) []dataflow.Option {
	if t.Options.Bool("early_results", false) {
		return []dataflow.Option{dataflow.Fill(), dataflow.EarlyResults()}
	}
	return []dataflow.Option{dataflow.Fill()}
}

func notNull(e *expr.Expr, t *rel.Sink, column string) *expr.Expr {
	return expr.Custom("not null", e.Type, e.At, func(args []expr.Eval) expr.Eval {
		return func(values []row.Value) row.Value {
			v := args[0](values)
			if v.IsNull() {
				fault.Throw(t.At, "column %s of %s cannot be NULL", column, t.Name)
			}
			return v
		}
	}, e)
}

func (s *step) net(t *rel.Sink) *steps.Net {
	return &steps.Net{Query: s.query, At: t.At, Table: t.Name}
}

// updatesOf adds s as the step that makes a table with a key.
func (s *step) updatesOf(t *rel.Sink, in stream, keys, values []*expr.Expr) dataflow.Stream[steps.Update] {
	if !in.isStored { // else the step before has said so
		s.unbounded(in.grows, "each row from %[1]s, because the table has a key; remove the key, or read "+
			"recent(%[1]s, interval)")
	}
	return s.net(t).Updates(s.keyed(in, "in", keys, values), s.name, s.stores(true),
		func(p *plan.Step) { p.KeysDigest = hash(in.members, in.list("by", keys)) })
}

func (f *Flow) addColumns(out *stream, t *rel.Sink) {
	for _, c := range t.Columns {
		out.add(f.column(c.Type.Kind), c.Name)
	}
}

func (f *Flow) append(t *rel.Sink, in stream, values []*expr.Expr) {
	var rows dataflow.Stream[row.Row]
	f.step(t.At, "calc", "", in).calc(in, "", &rows, nil, values)
	var opts []dataflow.Option
	if in.hasTable {
		opts = tableOptions(t)
	}
	checkConnector(t.At, &t.Table, t.Connector.Append(rows, &t.Table, opts...))
}

// changes writes rows that describe the changes of a relation.
func (f *Flow) changes(t *rel.Sink, in stream, keys, values []*expr.Expr) {
	s, columns := f.step(t.At, "net", t.Changes+in.list("", values)+in.list("by", keys), in), t.Columns
	// Appended output cannot be taken back, so the step is not filled again without consent.
	s.isStored = s.isStored && t.Use == rel.Printed
	t.Changed = new(t.Table)
	t.Key = nil
	if t.Changes == "debezium" && keys != nil {
		f.debezium(t, s, s.updatesOf(t, in, keys, values))
		return
	}

	var rows steps.Stream
	if in.updates {
		rows = s.net(t).Weights(s.keyed(in, "in", steps.Whole(values), nil), s.name, s.stores(true),
			func(p *plan.Step) { p.HasRows = false })
	} else {
		s.calc(in, "/in", &rows, nil, append(values, expr.Const(row.IntOf(1), row.Type{Kind: row.Int8}, t.At)))
	}
	if t.Changes == "debezium" {
		f.debezium(t, s, dataflow.FlatMap(rows, s.name+"/out", func(c steps.Change) iter.Seq[steps.Update] {
			return copies(c.Row, c.Row.At(len(columns)).N)
		}))
		return
	}
	if t.Use != rel.Printed &&
		slices.ContainsFunc(columns, func(c connector.Column) bool { return c.Name == "weight" }) {
		fault.Throw(t.At, "changes = 'weights' adds the column weight, which %s has; rename or remove that", t.Name)
	}
	t.Columns = append(slices.Clip(columns), connector.Column{
		Name: "weight", Type: row.Type{Kind: row.Int8}, NotNull: true,
	})
	out := s.output(rows)
	f.addColumns(&out, t)
	f.append(t, out, out.layout)
}

// copies returns an insertion or deletion for each unit of a weight.
func copies(r row.Row, weight int64) iter.Seq[steps.Update] {
	u := steps.Update{Kind: dataflow.Inserted, After: r}
	if weight < 0 {
		u, weight = steps.Update{Kind: dataflow.Deleted, Before: r}, -weight
	}
	return func(yield func(steps.Update) bool) {
		for i := int64(0); i < weight && yield(u); i++ {
		}
	}
}

// debezium writes updates as rows of before, after and op.
func (f *Flow) debezium(t *rel.Sink, s *step, updates dataflow.Stream[steps.Update]) {
	columns, jsonb := t.Columns, row.Type{Kind: row.JSONB}
	object := func(r row.Row) (v row.Value) {
		if r == "" {
			return v
		}
		b := []byte("{")
		for i, c := range columns {
			v, r = r.Next()
			if i > 0 {
				b = append(b, ", "...)
			}
			b = row.AppendJSON(append(row.AppendJSON(b, row.TextOf(c.Name), t.Zone), ": "...), v, t.Zone)
		}
		return row.Value{Kind: row.JSONB, S: string(append(b, '}'))}
	}
	ops := map[dataflow.ChangeKind]string{dataflow.Inserted: "c", dataflow.Changed: "u", dataflow.Deleted: "d"}
	out := s.output(dataflow.Map(updates, t.Step+"/changes", func(u steps.Update) row.Row {
		return row.Of(object(u.Before), object(u.After), row.TextOf(ops[u.Kind]))
	}))
	t.Columns = []connector.Column{
		{Name: "before", Type: jsonb}, {Name: "after", Type: jsonb},
		{Name: "op", Type: row.Type{Kind: row.Text}, NotNull: true},
	}
	f.addColumns(&out, t)
	f.append(t, out, out.layout)
}
