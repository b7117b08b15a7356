package connect

import (
	"context"
	"errors"
	"iter"
	"sync/atomic"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/connector/rowformat"
)

// This file has the columns and formats that the connectors for messages share.

// sourceLayout reads the options for the parts that all messages have, and for some more.
func sourceLayout(t *connector.Table, more ...rowformat.Part) rowformat.Layout {
	parts := []rowformat.Part{rowformat.TopicPart, rowformat.TimePart, rowformat.HeadersPart, rowformat.IDPart}
	return rowformat.LayoutOf(t, append(parts, more...)...)
}

// messageFormat is the format of payloads. A source needs decode, and a sink encode.
type messageFormat struct {
	decode  func([]byte) (row, error)
	encode  func([]byte, row) []byte
	objects *rowformat.JSON // nil unless it decodes JSON objects
	fields  []string
	site    atomic.Pointer[operator.Site] // of the source, once it has started
	// refusesEmpty makes an empty payload an error, by which a queue source knows a notice of removal.
	refusesEmpty bool
}

func isRaw(t *connector.Table) bool { return t.Options.OneOf("format", "json", "raw") == "raw" }

// sourceFormat returns the format that decodes payloads to the rows of a table from [rowformat.Layout.Payload].
func sourceFormat(l rowformat.Layout, payload *connector.Table) *messageFormat {
	if isRaw(payload) {
		return &messageFormat{decode: l.RawDecoder(payload)}
	}
	objects := rowformat.NewJSON(payload)
	return &messageFormat{objects: objects, fields: l.Fields(), decode: func(data []byte) (row, error) {
		r, err := objects.DecodeMessage(data)
		if r == "" && err == nil {
			err = errors.New("the message is empty or null; want a JSON object")
		}
		return r, rowformat.SuggestRaw(data, err)
	}}
}

func sinkFormat(l rowformat.Layout, t *connector.Table) *messageFormat {
	if isRaw(t) {
		return &messageFormat{encode: l.RawEncoder()}
	}
	return &messageFormat{encode: rowformat.JSONEncoder(t)}
}

// Start implements [operator.Starter].
func (f *messageFormat) Start(ctx context.Context, site operator.Site) error {
	f.site.Store(&site)
	if f.objects == nil {
		return nil
	}
	return f.objects.Start(ctx, site)
}

// Fields returns the members of a JSON object that the table declares. It is nil for the format 'raw'.
func (f *messageFormat) Fields() []string { return f.fields }

func (f *messageFormat) Append(dst []byte, r *row) ([]byte, error) { return f.encode(dst, *r), nil }

func (f *messageFormat) Decode(data []byte, r *row) (err error) {
	if f.refusesEmpty && len(data) == 0 {
		return errors.New("the message is empty")
	}
	*r, err = f.decode(data)
	return err
}

// A messageRows makes the rows of a table from messages of type M, whose payloads are decoded.
type messageRows[M any] struct {
	table  *connector.Table
	layout rowformat.Layout
	split  func(M) (payload row, _ rowformat.Metadata)
}

// rowOf returns the row of a message for the options of its source. A part that does not fit is NULL there.
func (r messageRows[M]) rowOf(m M) row {
	filled, _ := r.layout.Fill(r.split(m))
	return filled
}

// source adds the step that turns messages into rows. The format of their source sees only payloads, so this step
// applies the option on_error to the other parts. It counts in the name of the source.
func (r messageRows[M]) source(messages dataflow.Stream[M], f *messageFormat) connector.Source {
	var rows dataflow.Stream[row]
	fill := func(m M) (row, error) { return r.layout.Fill(r.split(m)) }
	switch {
	case !r.layout.CanFail():
		rows = dataflow.Map(messages, r.table.Step, r.rowOf)
	case !r.table.Drops:
		rows, _ = dataflow.TryMap(messages, r.table.Step, func(m M) (row, error) {
			filled, err := fill(m)
			if err != nil {
				err = operator.Errorf("%w; the table's option on_error = 'drop' counts and skips such messages", err)
			}
			return filled, err
		})
	default:
		rows = dataflow.FlatMap(messages, r.table.Step, func(m M) iter.Seq[row] {
			return func(yield func(row) bool) {
				if filled, err := fill(m); err == nil {
					yield(filled)
				} else if site := f.site.Load(); site != nil {
					site.LeaveOut("dropped", 1, "messages lack an ID for a column that is NOT NULL, or their times "+
						"are out of range; correct their publisher")
				}
			}
		})
	}
	return connector.Source{Rows: &rows}
}
