package connect

import (
	"fmt"
	"strings"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/connector/rowformat"
)

// server is the connector 'serve'.
type server struct{ writeOnly }

func (server) Append(_ dataflow.Stream[row], t *connector.Table, _ ...dataflow.Option) error {
	return t.Options.Fail("key", "rows are served by their key; add key = 'COLUMN', and no option changes")
}

func (server) Upsert(rows dataflow.Table[row, row], t *connector.Table, opts ...dataflow.Option) error {
	if t.Options.Bool("listable", false) {
		opts = append(opts, dataflow.Listable())
	}
	dataflow.Serve(rows, t.Step, append(opts, func(s *plan.Step) {
		s.Served = rowText{s.Served, t, rowformat.JSONEncoder(t)}
	})...)
	return nil
}

// A rowText gives the keys and rows of requests the columns of a table.
type rowText struct {
	operator.RowText
	table  *connector.Table
	encode func([]byte, row) []byte
}

func (r rowText) ParseKey(text string) (encoded []byte, hash uint64, err error) {
	key, err := rowformat.ParseExactKey(r.table, text)
	if err != nil {
		return nil, 0, err
	}
	return r.EncodeKey(key)
}

func (r rowText) FormatKey(encoded []byte) (string, error) {
	v, err := r.DecodeKey(encoded)
	if err != nil {
		return "", err
	}
	key := v.Interface().(row)
	text := string(rowformat.FormatKey(r.table, key))
	if !strings.Contains(text, `\N`) {
		return text, nil
	}
	if parsed, err := rowformat.ParseExactKey(r.table, text); err != nil || parsed != key {
		return "", fmt.Errorf(`%.100q has a value \N, which stands for NULL in keys; replace it in the query, as `+
			`nullif(column, '\N') does`, text)
	}
	return text, nil
}

func (r rowText) JSON(encoded []byte) ([]byte, error) {
	v, err := r.Decode(encoded)
	if err != nil {
		return nil, err
	}
	return r.encode(nil, v.Interface().(row)), nil
}
