package connect

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/kafka"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/registry/avro"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/connector/rowformat"
)

func (topics) Append(rows dataflow.Stream[row], t *connector.Table, opts ...dataflow.Option) error {
	k, keyed := topicOf(t), t.Changed
	keyOf := func(r row) (row, error) { return keyed.KeyOf(r), nil }
	switch {
	case t.Changes != "debezium":
		keyed = rowformat.KeyedBy(t, "partition_by")
	case k.encoding == "avro":
		return t.Options.Fail("changes", "the events of Debezium cannot be written in Avro; set format = 'json'")
	default: // the events of a key must stay in one partition
		keyOf = rowformat.EventKey(keyed)
	}
	return writeTopic(rows, k, rowformat.KeyTable(keyed), opts, func(r row) (key, value row, err error) {
		key, err = keyOf(r)
		return key, r, err
	})
}

// HasBags implements [connector.Keeper].
func (topics) HasBags() bool { return false }

func (topics) Upsert(rows dataflow.Table[row, row], t *connector.Table, opts ...dataflow.Option) error {
	k := topicOf(t)
	if t.Options.OneOf("others", "keep") == "" {
		k.parts = append(k.parts, noRefill(k.Name))
	}
	// A change of the topic or of the bytes of keys needs all rows again.
	target := []string{k.Name, k.keyEncoding(), t.Options.Text("key_record")}
	for _, i := range t.Key {
		target = append(target, t.Columns[i].Name)
	}
	opts = append(opts, func(s *plan.Step) {
		s.NeedsRows, s.VersionOf = true, "query, topic or key"
		s.Version = int(crc32.ChecksumIEEE(fmt.Appendln(nil, s.Version, target)) >> 1)
	})
	updates := dataflow.Publish(rows, t.Step)
	return writeTopic(updates, k, rowformat.KeyTable(t), opts, func(u update) (key, value row, _ error) {
		return u.Key, u.After, nil
	})
}

// A noRefill is a topic that must not get all rows a second time. The sink does not know the keys that it has written,
// so it could not delete stale rows.
type noRefill string

var _ operator.Checker = noRefill("")

func (topic noRefill) Check(_ context.Context, t operator.Trial) error {
	if !t.IsRefilled || t.HasSameKeys {
		return nil
	}
	return operator.Permanent(fmt.Errorf("topic %q must get all rows again, and earlier rows that the result no "+
		"longer has would get no tombstones; give the table a new name and a new topic, or accept that with "+
		"others = 'keep'", string(topic)))
}

// writeTopic adds a sink. Split returns "" for the key or the value of a record that has none.
func writeTopic[T any](
	s dataflow.Stream[T], k *topic, key *connector.Table, opts []dataflow.Option, split func(T) (row, row, error),
) error {
	t, o := k.table, k.table.Options
	checkChanges(t, k.format)
	encodeValue := k.valueEncoder(key)
	var encodeKey func(row) ([]byte, error)
	if len(key.Columns) > 0 {
		key.Zone = time.UTC // a key must keep its bytes when the script's zone changes
		encodeKey = k.encoder(key, "key", k.keyEncoding())
	}
	all := append(sinkOptions[kafka.WriteOption](t, opts), kafka.AfterEncode(k))
	all = append(all, produceOptions(s.Graph(), t)...)
	if err := o.Err(); err != nil {
		return err
	}
	kafka.WriteFunc(s, t.Step, k.Topic, func(v T, r *kafka.Record) error {
		key, value, err := split(v)
		if key != "" {
			r.Key, err = encodeKey(key)
		}
		if value != "" && err == nil {
			r.Value, err = encodeValue(value)
		}
		return err
	}, all...)
	return nil
}

// produceOptions returns the options for the batches and transactions of a sink.
func produceOptions(g *dataflow.Graph, t *connector.Table) (opts []kafka.WriteOption) {
	o := t.Options
	if codec := o.OneOf("compression", "none", "gzip", "snappy", "lz4", "zstd"); codec != "" {
		opts = append(opts, kafka.Compression(codec))
	}
	if d, ok := o.Duration("timeout"); ok {
		opts = append(opts, kafka.Timeout(d))
	}
	if bytes := o.Count("heal"); bytes > 0 {
		opts = append(opts, kafka.Heal(int64(bytes)))
	}
	if bytes := o.Count("max_message_bytes"); bytes > 0 {
		opts = append(opts, kafka.MaxMessageBytes(int64(bytes)))
	}
	if o.Bool("commit_at_checkpoints", false) {
		opts = append(opts, kafka.CommitAtCheckpoints())
	}
	if writesEarly(g, t, "at_least_once") {
		opts = append(opts, kafka.AtLeastOnce())
	}
	return opts
}

// valueEncoder returns the encoder of values. In the format 'raw' they lack the columns of the key.
func (k *topic) valueEncoder(key *connector.Table) func(row) ([]byte, error) {
	if k.encoding != "raw" {
		return k.encoder(k.table, "value", k.encoding)
	}
	var inKey []int
	for i, c := range k.table.Columns {
		if slices.ContainsFunc(key.Columns, func(other connector.Column) bool { return other.Name == c.Name }) {
			inKey = append(inKey, i)
		}
	}
	encode := rowformat.LayoutOf(k.table).RawEncoder(inKey...)
	return func(r row) ([]byte, error) { return encode([]byte{}, r), nil } // nil would be a tombstone
}

// encoder returns the encoder of the topic's "key" or "value", which has the columns of t.
func (k *topic) encoder(t *connector.Table, part, encoding string) func(row) ([]byte, error) {
	switch encoding {
	case "protobuf":
		t.Options.Fail(map[string]string{"key": "key_format", "value": "format"}[part],
			"protobuf can only be read, because columns have no field numbers; write 'avro' or 'json'")
		return nil
	case "text":
		return func(r row) ([]byte, error) { return rowformat.FormatKey(t, r), nil }
	case "json":
		encode := rowformat.JSONEncoder(t)
		return func(r row) ([]byte, error) { return encode(make([]byte, 0, 2*len(r)+16*len(t.Columns)), r), nil }
	}
	option := part + "_record"
	schema, structOf := rowformat.Avro(t, cmp.Or(t.Options.Text(option), part))
	f := avro.Format[any](k.subject(part), avro.Schema(schema))
	if f.(format.Checker).CheckAppend() != nil {
		t.Options.Fail(option, "want the name of a record in Avro, such as 'com.example.Order'")
	}
	k.parts = append(k.parts, f)
	return func(r row) ([]byte, error) {
		v, err := structOf(r)
		if err != nil {
			return nil, err
		}
		return f.Append(nil, &v)
	}
}
