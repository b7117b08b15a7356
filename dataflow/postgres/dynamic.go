package postgres

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/changes"
	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/outbox"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// Dynamic describes rows of type R whose columns are known only at run time. It is for the program flyball-sql, and
// may change between releases.
type Dynamic[R ~string] dynamic.Table

// fields returns those of an array with the cells of a row.
func (d Dynamic[R]) fields() (key, row []schema.Field) {
	cell := reflect.TypeFor[string]()
	for i, c := range d.Columns {
		row = append(row, schema.Field{
			Name: c.Name, Tagged: true, Path: fmt.Sprintf("%q", c.Name), Type: cell, Offset: uintptr(i) * cell.Size(),
			Stored: c.Name, Dynamic: &d.Columns[i],
		})
	}
	if d.IsBag {
		return slices.Clone(row), row
	}
	for _, i := range d.Key {
		key = append(key, row[i])
	}
	return key, row
}

// ReadTable is like the function [ReadTable].
func (d Dynamic[R]) ReadTable(f *Feed, name, table string, opts ...TableOption) dataflow.Table[R, R] {
	t := &followed{step: name, name: table, keepsRows: true, keysChange: d.KeysChange}
	all := d.changesOf(f, t, opts)
	rows := tableOf(all, t, func(_ []string, row, stored *R) { *row = R(d.Complete(string(*row), string(*stored))) })
	d.AdjustRows(t.steps()[len(t.steps())-1])
	return rows
}

// ReadBag follows a table without a key. The result has the number of copies of each row.
func (d Dynamic[R]) ReadBag(f *Feed, name, table string, opts ...TableOption) dataflow.Table[R, int64] {
	g, t := f.events.Graph(), &followed{step: name, name: table, keepsRows: true, isBag: true}
	byRow := dataflow.KeyBy(d.changesOf(f, t, opts), name+"/key", func(c Change[R, R]) R { return c.Row },
		dataflow.Parallelism(1), changes.Route(g, markOf))
	copies := changes.Bag(g, byRow, name, weightOf, markOf)
	d.AdjustRows(t.steps()[len(t.steps())-1])
	return copies
}

// changesOf adds a table to a feed.
func (d Dynamic[R]) changesOf(f *Feed, t *followed, opts []TableOption) dataflow.Stream[Change[R, R]] {
	cell := reflect.TypeFor[string]()
	t.keyFields, t.rowFields = d.fields()
	for i := range t.keyFields {
		t.keyFields[i].Offset = uintptr(i) * cell.Size()
	}
	fields := slices.Collect(reflect.TypeFor[Change[R, R]]().Fields())
	key, row := &fields[len(fields)-2], &fields[len(fields)-1]
	key.Type, row.Type = reflect.ArrayOf(len(d.Key), cell), reflect.ArrayOf(len(d.Columns), cell)

	index := f.add(t, reflect.StructOf(fields), opts)
	return dataflow.FilterMap(f.events, t.step, func(e Event) (c Change[R, R], ok bool) {
		if e.table != index {
			return c, false
		}
		return d.changeOf(t, e.change), true
	}, t.adjust)
}

// changeOf joins the cells of a change.
func (d Dynamic[R]) changeOf(t *followed, change unsafe.Pointer) (c Change[R, R]) {
	*(*changeHead)(unsafe.Pointer(&c)) = *(*changeHead)(change)
	if c.Op == sweep {
		return c
	}
	c.Key = R(d.KeyOf(unsafe.Slice((*string)(unsafe.Add(change, t.keyOffset)), len(d.Key))))
	cells := unsafe.Slice((*string)(unsafe.Add(change, t.rowOffset)), len(d.Columns))
	for i := 0; i < len(cells) && len(c.Unchanged) > 0; i++ {
		cells[i] = cmp.Or(cells[i], d.Unchanged)
	}
	c.Row = R(strings.Join(cells, ""))
	return c
}

// Write is like the function [Write].
func (d Dynamic[R]) Write(s dataflow.Stream[R], name string, to Target, opts ...dataflow.Option) {
	sink := d.newSink(s.Graph(), name, to)
	dataflow.Write(s, name, outbox.Sink(sink, func(dst []byte, row *R) ([]byte, error) {
		return sink.encoder.AppendRow(dst, unsafe.Pointer(&d.Split(string(*row))[0]))
	}), opts...)
}

// WriteTable is like the function [WriteTable].
func (d Dynamic[R]) WriteTable(t dataflow.Table[R, R], name string, to Target, opts ...dataflow.Option) {
	updates := dataflow.Publish(t, name)
	opts = append(slices.Clip(opts), func(s *plan.Step) { s.IsPaced = d.Yields })
	sink := d.newSink(updates.Graph(), name, to)
	key, _ := d.fields()
	sink.key = &schema.Key{Fields: key}
	dataflow.Write(updates, name, outbox.Sink(sink, func(dst []byte, u *dataflow.Update[R, R]) ([]byte, error) {
		if d.IsBag {
			cells := unsafe.Pointer(&d.Split(string(cmp.Or(u.After, u.Before)))[0])
			return sink.encoder.AppendCopies(dst, cells, d.Copies(string(u.Before)), d.Copies(string(u.After)))
		}
		if u.Kind != dataflow.Deleted {
			cells := unsafe.Pointer(&d.Split(string(u.After))[0])
			return sink.encoder.AppendChange(dst, cells, cells)
		}
		return sink.encoder.AppendChange(dst, unsafe.Pointer(&d.Split(string(u.Before))[0]), nil)
	}), ofTable(updates.Graph(), updates, opts)...)
}

func (d Dynamic[R]) newSink(g *dataflow.Graph, name string, to Target) *sink {
	if err := checkTableName(to.Database, to.Table); err != nil {
		g.Fail(name, err)
	}
	_, row := d.fields()
	return &sink{target: to, steps: process.BuilderOf(g).Steps, fields: row, dynamic: dynamic.Table(d)}
}
