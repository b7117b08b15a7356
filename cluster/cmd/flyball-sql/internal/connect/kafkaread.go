package connect

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/kafka"
	"github.com/flyball-stream/flyball/dataflow/registry/avro"
	"github.com/flyball-stream/flyball/dataflow/registry/protobuf"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/connector/rowformat"
)

func (topics) Read(g *dataflow.Graph, t *connector.Table) (s connector.Source, err error) {
	k, layout := topicOf(t), sourceLayout(t, rowformat.KeyPart)
	switch {
	case t.Options.Err() != nil:
	case len(t.Key) > 0 || k.format == "debezium":
		opts := append(rowformat.ChangeOptions(t), kafka.FixedPartitions[rowformat.Change]())
		s = rowformat.Store(readTopic(g, k, k.changeDecoder(layout), opts), t)
	default:
		decode := k.rowDecoder(layout)
		s.Rows = new(readTopic(g, k, func(r kafka.Record, to *row) error {
			payload, err := decode(r.Value)
			if err != nil {
				return err
			} else if payload == "" {
				return kafka.ErrTombstone
			}
			*to, err = layout.Fill(payload, recordMetadata(layout, r))
			return err
		}, readOptions(t)))
	}
	return s, t.Options.Err()
}

// recordMetadata returns the parts of a record that have columns. The last value of a repeated header counts.
func recordMetadata(l rowformat.Layout, r kafka.Record) rowformat.Metadata {
	parts := rowformat.Metadata{Topic: r.Topic, Time: r.Time, Key: r.Key}
	if r.Time.IsZero() {
		parts.Time = time.Now()
	}
	if l.Has(rowformat.IDPart) {
		parts.ID = fmt.Sprintf("%d-%d", r.Partition, r.Offset)
	}
	if l.Has(rowformat.HeadersPart) {
		parts.Header = map[string]string{}
		for _, h := range r.Headers {
			parts.Header[h.Name] = string(h.Value)
		}
	}
	return parts
}

// share leaves out the consumer group, which would get the query's positions.
func (topics) share(t *connector.Table) ([]string, error) {
	if strings.EqualFold(t.Options.Text("start"), "committed") {
		return nil, errors.New("it would move the positions of its consumer group; declare the topic in the query, " +
			"with another name and start")
	}
	return []string{"group"}, nil
}

func readTopic[T any](
	g *dataflow.Graph, k *topic, decode func(kafka.Record, *T) error, opts []dataflow.ReadOption[T],
) dataflow.Stream[T] {
	o := k.table.Options
	opts = append(opts, kafka.BeforeDecode[T](k), kafka.From[T](startOf(k.table)))
	if group := o.Text("group"); group != "" {
		opts = append(opts, kafka.Group[T](group))
	}
	if !o.Bool("follow", true) {
		opts = append(opts, kafka.UntilEnd[T]())
	}
	opts = appendEnabled(opts, o, map[string]dataflow.ReadOption[T]{
		"skip_expired": kafka.SkipExpired[T](), "uncommitted": kafka.Uncommitted[T](),
	})
	return kafka.ReadFunc(g, k.table.Step, k.Topic, decode, opts...)
}

func startOf(t *connector.Table) kafka.Start {
	start := t.Options.Text("start")
	switch start {
	case "", "earliest":
		return kafka.Earliest()
	case "latest":
		return kafka.Latest()
	case "committed":
		return kafka.Committed(t.Options.Required("group", "NAME"))
	}
	at, ok := rowformat.ParseTime(start, t.Zone)
	if !ok {
		t.Options.Fail("start", "want 'earliest', 'latest', 'committed', or a time such as '2026-01-31 12:00+01'")
	}
	return kafka.Since(at)
}

// viaJSON returns a function that converts a key or value to JSON, and decodes that.
func viaJSON[T any](k *topic, part, encoding string, decode func([]byte) (T, error)) func([]byte) (T, error) {
	convert := cutSchemaID
	switch encoding {
	case "protobuf":
		f := protobuf.JSON(k.subject(part))
		k.parts, convert = append(k.parts, f), f.Decode
	case "avro":
		f := avro.ConnectJSON(k.subject(part))
		k.parts, convert = append(k.parts, f), f.Decode
	}
	return func(data []byte) (v T, err error) {
		var text json.RawMessage
		if data != nil {
			if err := convert(data, &text); err != nil {
				return v, err
			}
		}
		return decode(text)
	}
}

// cutSchemaID removes the zero and the four bytes that clients of a registry write before JSON, too.
func cutSchemaID(data []byte, to *json.RawMessage) error {
	*to = data
	if len(data) > 5 && data[0] == 0 {
		*to = data[5:]
		if data[5] != '{' {
			return errors.New("it begins with the ID of a schema, and is no JSON; for Avro, add the option registry, " +
				"and for protobuf also format = 'protobuf'")
		}
	}
	return nil
}

// rowDecoder returns the decoder of values that are rows. It returns "" for a tombstone.
func (k *topic) rowDecoder(l rowformat.Layout) func([]byte) (row, error) {
	if k.encoding == "raw" {
		decode := l.RawDecoder(l.Payload())
		return func(value []byte) (row, error) {
			if value == nil {
				return "", nil
			}
			return decode(value)
		}
	}
	objects := rowformat.NewJSON(l.Payload())
	k.parts = append(k.parts, objects)
	switch k.encoding {
	case "json":
		return viaJSON(k, "value", k.encoding, func(value []byte) (row, error) {
			r, err := objects.DecodeMessage(value)
			return r, rowformat.SuggestRaw(value, err)
		})
	case "protobuf":
		objects.ExpectProtobuf()
	case "avro":
		objects.AlwaysUnwrap()
	}
	return viaJSON(k, "value", k.encoding, objects.DecodeMessage)
}

// keyDecoder returns the decoder of the columns of the key that are in the payload of other records.
func (k *topic) keyDecoder(l rowformat.Layout) func([]byte) (row, error) {
	key := rowformat.KeyTable(l.Payload())
	if len(key.Columns) == 0 {
		return func([]byte) (row, error) { return "", nil }
	}
	if k.keyEncoding() == "text" {
		return func(data []byte) (row, error) { return rowformat.ParseKey(key, string(data)) }
	}
	objects := rowformat.NewJSON(key)
	objects.AlwaysUnwrap()
	if k.format == "debezium" {
		objects.GuessTypes()
	}
	if k.keyEncoding() == "protobuf" {
		objects.ExpectProtobuf()
	}
	return viaJSON(k, "key", k.keyEncoding(), func(text []byte) (row, error) {
		r, err := objects.DecodeKey(text)
		if err != nil {
			return "", err
		}
		return key.KeyOf(r), nil
	})
}

// changeDecoder returns the decoder for a table with a key. Only deletions need the key of their record.
func (k *topic) changeDecoder(l rowformat.Layout) func(kafka.Record, *rowformat.Change) error {
	var decode func([]byte) (rowformat.Change, error)
	if k.format == "debezium" {
		payload := l.Payload()
		if len(payload.Key) < len(k.table.Key) {
			k.table.Options.Fail("format", "the events of Debezium have the whole PRIMARY KEY; remove from it the "+
				"columns that other options name")
		}
		events := rowformat.NewDebezium(payload)
		decode = viaJSON(k, "value", k.encoding, events.Decode)
		k.parts = append(k.parts, events)
	} else {
		decodeRow := k.rowDecoder(l)
		decode = func(data []byte) (c rowformat.Change, err error) {
			c.Row, err = decodeRow(data)
			return c, err
		}
	}
	decodeKey := k.keyDecoder(l)
	return func(r kafka.Record, c *rowformat.Change) (err error) {
		if *c, err = decode(r.Value); err != nil {
			return err
		}
		if c.Millis == 0 && !r.Time.IsZero() {
			c.Millis = r.Time.UnixMilli()
		}
		if c.Row != "" {
			if c.Row, err = l.Fill(c.Row, recordMetadata(l, r)); err == nil && c.Key == "" {
				c.Key = k.table.KeyOf(c.Row)
			}
			return err
		}
		switch {
		case c.Key != "":
			return nil
		case r.Key == nil && (r.Value == nil || k.format != "debezium"):
			return kafka.ErrTombstone
		case r.Key == nil:
			return errors.New("the record deletes a row, and has no key")
		}
		if c.Key, err = decodeKey(r.Key); err != nil {
			return fmt.Errorf("key: %w; check the option key_format", err)
		}
		c.Key, err = l.KeyOf(c.Key, recordMetadata(l, r))
		return err
	}
}
