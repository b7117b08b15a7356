package connect

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/http"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/connector/rowformat"
)

// webhooks is the connector 'http'.
type webhooks struct{ appendOnly }

func (webhooks) Read(g *dataflow.Graph, t *connector.Table) (s connector.Source, err error) {
	o := t.Options
	l := listenerOf(o)
	o.OneOf("format", "json")
	rowOf := func(w http.Webhook[row]) row { return w.Body }
	opts := connector.ReadOptions(t, rowOf)
	if sender, ok := senderOf(o); ok {
		opts = append(opts, http.From[row](sender))
	}
	body := bodyDecoder{t, rowformat.NewJSON(t)}
	if o.Err() == nil {
		requests := http.ReadFunc(g, t.Step+"/requests", l, body.decode, opts...)
		s.Rows = new(dataflow.Map(requests, t.Step, rowOf))
	}
	return s, o.Err()
}

type bodyDecoder struct {
	table   *connector.Table
	objects *rowformat.JSON
}

// decode returns the rows of objects that follow each other, or are in arrays.
func (d bodyDecoder) decode(q *http.Request) (rows []row, err error) {
	values := json.NewDecoder(bytes.NewReader(bytes.TrimPrefix(q.Body, []byte("\ufeff"))))
	for err == nil {
		var value json.RawMessage
		if err = values.Decode(&value); err == io.EOF {
			return rows, nil
		}
		var objects []json.RawMessage
		if !bytes.HasPrefix(value, []byte("[")) || json.Unmarshal(value, &objects) != nil {
			objects = append(objects, value)
		}
		for i := 0; i < len(objects) && err == nil; i++ {
			rows, err = d.appendRow(rows, objects[i])
		}
	}
	return nil, fmt.Errorf("row %d: %w", len(rows)+1, err)
}

func (d bodyDecoder) appendRow(rows []row, object []byte) ([]row, error) {
	r, err := d.objects.Decode(object)
	if err != nil {
		return rows, err
	}
	if of := d.table.EventTime; of != nil { // the source's policy would stop the job for one request
		at := of(r)
		if at.Year() < 1678 || at.Year() > 2261 || d.table.MaxAhead > 0 && time.Until(at) > d.table.MaxAhead {
			return rows, errors.New("its event time is NULL, out of range, or beyond max_ahead")
		}
	}
	return append(rows, r), nil
}

// A post is a row on its way to a receiver.
type post struct {
	Key  row
	Body string
}

func (p post) MarshalJSON() ([]byte, error) { return []byte(p.Body), nil }

func (webhooks) Append(rows dataflow.Stream[row], t *connector.Table, opts ...dataflow.Option) error {
	o := t.Options
	o.OneOf("format", "json")
	o.Required("url", "https://HOST/PATH")
	to := connectionOf[http.Endpoint](o)
	all := append(sinkOptions[http.PostOption](t, opts), postOptions(rows.Graph(), t)...)
	keyed, encode := rowformat.KeyedBy(t, "partition_by"), rowformat.JSONEncoder(t)
	if o.Err() == nil {
		posts := dataflow.Map(rows, t.Step+"/json", func(r row) post {
			return post{keyed.KeyOf(r), string(encode(nil, r))}
		})
		http.PostJSON(posts, t.Step, to, func(p post) string { return string(p.Key) }, all...)
	}
	return o.Err()
}
