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
	o.Required("address", "localhost:8090")
	o.OneOf("format", "json")
	l := http.Listener{
		Address: literal(o, "address"), Path: o.Text("path"),
		Secret: o.Secret("secret"), SignatureHeader: o.Text("signature_header"), Anonymous: o.Bool("anonymous", false),
		Token: o.Secret("token"), TokenHeader: o.Text("token_header"), User: literal(o, "user"),
		Cert: o.Text("tls_cert"), Key: o.Text("tls_key"),
		IDHeader: o.Text("id_header"), MaxBody: int64(o.Count("max_body")),
	}
	body := bodyDecoder{t, rowformat.NewJSON(t)}
	if o.Err() == nil {
		rowOf := func(w http.Webhook[row]) row { return w.Body }
		requests := http.ReadFunc(g, t.Step+"/requests", l, body.decode, connector.ReadOptions(t, rowOf)...)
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
	to := http.Endpoint{
		URL: o.Required("url", "https://HOST/PATH"), Secret: o.Secret("secret"),
		Token: o.Secret("token"), TokenHeader: o.Text("token_header"),
		TokenURL: literal(o, "token_url"), Scopes: o.Text("scopes"),
		ClientID: literal(o, "client_id"), ClientSecret: o.Secret("client_secret"),
		CA: o.Text("tls_ca"), Cert: o.Text("tls_cert"), Key: o.Text("tls_key"),
	}
	to.Timeout, _ = o.Duration("timeout")
	all := sinkOptions[http.PostOption](t, opts)
	if n := o.Count("batch"); n > 0 {
		all = append(all, http.Batch(n))
	}
	keyed, encode := rowformat.KeyedBy(t, "partition_by"), rowformat.JSONEncoder(t)
	if o.Err() == nil {
		posts := dataflow.Map(rows, t.Step+"/json", func(r row) post {
			return post{keyed.KeyOf(r), string(encode(nil, r))}
		})
		http.PostJSON(posts, t.Step, to, func(p post) string { return string(p.Key) }, all...)
	}
	return o.Err()
}
