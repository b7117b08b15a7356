package connect

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/kafka"
	"github.com/flyball-stream/flyball/dataflow/registry/avro"
	"github.com/flyball-stream/flyball/dataflow/registry/protobuf"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/connector/rowformat"
)

func (topics) Read(g *dataflow.Graph, t *connector.Table) (s connector.Source, err error) {
	switch k := topicOf(t); {
	case t.Options.Err() != nil:
	case len(t.Key) > 0 || k.format == "debezium":
		opts := append(rowformat.ChangeOptions(t), kafka.FixedPartitions[rowformat.Change]())
		s = rowformat.Store(readTopic(g, k, k.changeDecoder(), opts), t)
	default:
		decode := k.rowDecoder()
		s.Rows = new(readTopic(g, k, func(r kafka.Record, to *row) (err error) {
			if *to, err = decode(r.Value); *to == "" && err == nil {
				return errors.New("the record is a tombstone; to let it delete a row, declare a PRIMARY KEY")
			}
			return err
		}, readOptions(t)))
	}
	return s, t.Options.Err()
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
func (k *topic) rowDecoder() func([]byte) (row, error) {
	objects := rowformat.NewJSON(k.table)
	k.parts = append(k.parts, objects)
	switch k.encoding {
	case "protobuf":
		objects.ExpectProtobuf()
	case "avro":
		objects.AlwaysUnwrap()
	}
	return viaJSON(k, "value", k.encoding, objects.DecodeMessage)
}

func (k *topic) keyDecoder() func([]byte) (row, error) {
	key := rowformat.KeyTable(k.table)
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
func (k *topic) changeDecoder() func(kafka.Record, *rowformat.Change) error {
	var decode func([]byte) (rowformat.Change, error)
	if k.format == "debezium" {
		events := rowformat.NewDebezium(k.table)
		decode = viaJSON(k, "value", k.encoding, events.Decode)
		k.parts = append(k.parts, events)
	} else {
		decodeRow := k.rowDecoder()
		decode = func(data []byte) (c rowformat.Change, err error) {
			if c.Row, err = decodeRow(data); c.Row != "" {
				c.Key = k.table.KeyOf(c.Row)
			}
			return c, err
		}
	}
	decodeKey := k.keyDecoder()
	return func(r kafka.Record, c *rowformat.Change) (err error) {
		*c, err = decode(r.Value)
		if c.Millis == 0 && !r.Time.IsZero() {
			c.Millis = r.Time.UnixMilli()
		}
		if err != nil || c.Key != "" {
			return err
		} else if r.Key == nil {
			return errors.New("the record deletes a row, and has no key")
		}
		if c.Key, err = decodeKey(r.Key); err != nil {
			return fmt.Errorf("key: %w; check the option key_format", err)
		}
		return nil
	}
}
