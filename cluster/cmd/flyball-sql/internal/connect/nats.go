package connect

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/nats"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/connector/rowformat"
)

// jetStreams is the connector 'nats'.
type jetStreams struct{ appendOnly }

func natsServer(o *connector.Options) nats.Server {
	o.Required("url", "nats://localhost:4222")
	return connectionOf[nats.Server](o)
}

func (jetStreams) Read(g *dataflow.Graph, t *connector.Table) (connector.Source, error) {
	o := t.Options
	server := natsServer(o)
	if bucket := o.Text("bucket"); bucket != "" {
		return readBucket(g, t, server.Bucket(bucket))
	}
	stream := cmp.Or(o.Text("stream"), t.Name)
	if durable := o.Text("consumer"); durable != "" {
		return readQueue(g, t, server.Consumer(stream, durable), false)
	}
	return readStream(g, t, server.Stream(stream, listOf(o.Text("subject"))...))
}

// share refuses a durable consumer. The source of a stream or a bucket acknowledges nothing.
func (jetStreams) share(t *connector.Table) ([]string, error) {
	if t.Options.Text("consumer") != "" {
		return nil, errTakesInput
	}
	return nil, nil
}

func readStream(g *dataflow.Graph, t *connector.Table, from nats.Stream) (s connector.Source, err error) {
	type message = nats.Message[row]
	o := t.Options
	layout := sourceLayout(t)
	rows := messageRows[message]{t, layout, func(m message) (row, rowformat.Metadata) {
		return m.Body, streamMetadata(layout, m)
	}}
	f := sourceFormat(layout, layout.Payload())
	opts := append(connector.ReadOptions(t, rows.rowOf), nats.From[message](firstMessage(t)))
	if !o.Bool("follow", true) {
		opts = append(opts, nats.UntilEnd[message]())
	}
	if o.Bool("skip_expired", false) {
		opts = append(opts, nats.SkipExpired[message]())
	}
	if o.Err() == nil {
		s = rows.source(nats.Read(g, t.Step+"/messages", from, f, opts...), f)
	}
	return s, o.Err()
}

// streamMetadata returns the parts of a message that have columns. It joins the values of a repeated header.
func streamMetadata(l rowformat.Layout, m nats.Message[row]) rowformat.Metadata {
	parts := rowformat.Metadata{Topic: m.Subject, Time: m.Time}
	if l.Has(rowformat.IDPart) {
		parts.ID = strconv.FormatUint(m.Sequence, 10)
		if ids := m.Header["Nats-Msg-Id"]; len(ids) > 0 {
			parts.ID = cmp.Or(ids[0], parts.ID)
		}
	}
	if l.Has(rowformat.HeadersPart) {
		parts.Header = map[string]string{}
		for name, values := range m.Header {
			parts.Header[name] = strings.Join(values, ",")
		}
	}
	return parts
}

func firstMessage(t *connector.Table) nats.Start {
	start := t.Options.Text("start")
	switch start {
	case "", "earliest":
		return nats.Earliest()
	case "latest":
		return nats.Latest()
	}
	if sequence, err := strconv.ParseUint(start, 10, 64); err == nil {
		return nats.Sequence(sequence)
	}
	at, ok := rowformat.ParseTime(start, t.Zone)
	if !ok {
		t.Options.Fail("start", "want 'earliest', 'latest', a sequence number, or a time such as '2026-01-31 12:00+01'")
	}
	return nats.Since(at)
}

// readBucket adds a table whose primary key has the keys of a bucket, and whose other columns are in its values.
func readBucket(g *dataflow.Graph, t *connector.Table, from nats.Bucket) (s connector.Source, err error) {
	o := t.Options
	layout, ok := rowformat.BucketLayout(t)
	if !ok {
		o.Fail("bucket", "declare a PRIMARY KEY of one column of the type text, which gets the bucket's keys")
	}
	if t.EventTime != nil {
		o.Fail("event_time", "a bucket keeps only the latest value of a key; remove the option")
	}
	opts := connector.ReadOptions(t, func(c nats.Change[row]) row { return c.Row })
	if !o.Bool("follow", true) {
		opts = append(opts, nats.UntilEnd[nats.Change[row]]())
	}
	f := sourceFormat(layout, layout.Payload())
	if err := o.Err(); err != nil {
		return s, err
	}

	values := nats.ReadTable(g, t.Step+"/bucket", from, f, opts...)
	changeOf := func(u dataflow.Update[string, row]) (c rowformat.Change) {
		r, _ := layout.Fill(cmp.Or(u.After, u.Before), rowformat.Metadata{Topic: u.Key}) // every topic fits
		c.Key = t.KeyOf(r)
		if u.After != "" {
			c.Row = r
		}
		return c
	}
	return rowformat.Store(dataflow.Map(values.Updates(), t.Step+"/changes", changeOf), t), nil
}

func (jetStreams) Append(rows dataflow.Stream[row], t *connector.Table, opts ...dataflow.Option) error {
	o := t.Options
	return writeQueue(rows, t, natsServer(o).Subject(cmp.Or(o.Text("subject"), t.Name)), opts)
}
