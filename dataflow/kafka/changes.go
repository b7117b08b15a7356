package kafka

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/connect"
)

// ReadChanges reads a database table from the topic to which Debezium writes its changes as JSON,
// with or without schemas. V has a field for each column of interest. K is a struct with a field
// for each column of the primary key. For a single column it may be the type of the column.
//
// Debezium writes decimals as bytes, and times as numbers. If the records have schemas, as they do
// by default, such columns are converted to the types of their fields:
//
//	column              field
//	decimal             string, big.Rat, float64, an integer, a type with UnmarshalText
//	date, timestamp     time.Time in UTC, string
//	time, interval      time.Duration, string
//	json                string, a struct, map or slice
//	bits                string, an integer
//
// A number gets a time as it is written, and a []byte the bytes of a decimal.
//
// If the database does not log a large value because it has not changed (TOAST), the row keeps its
// value. Truncations are refused, because they do not say which rows are deleted. Otherwise it is
// like [ReadTable].
//
// An unchanged large value arrives as a placeholder. If the flow never saw that value, as after
// compaction, it ends; [ZeroUnavailable] leaves the field zero instead. A custom placeholder is not
// recognized, and a large numeric[] arrives as null. REPLICA IDENTITY FULL avoids all this.
func ReadChanges[K comparable, V any](
	g *dataflow.Graph, name string, from Topic, opts ...dataflow.ReadOption[Change[K, V]],
) dataflow.Table[K, V] {
	return ReadTableFunc(g, name, from, changeDecoder[K, V](changeFormat{}), opts...)
}

// ReadChangesFormat is [ReadChanges] for topics that Debezium writes with another converter, such
// as one for Avro. The formats decode keys and values to the JSON of Kafka Connect, as
// avro.ConnectJSON of the module dataflow/registry does. Columns are matched with fields by their
// names and json tags, whatever the converter is.
func ReadChangesFormat[K comparable, V any](
	g *dataflow.Graph, name string, from Topic, f RecordFormat[json.RawMessage, json.RawMessage],
	opts ...dataflow.ReadOption[Change[K, V]],
) dataflow.Table[K, V] {
	if err := checkTags(reflect.TypeFor[K](), reflect.TypeFor[V]()); err != nil {
		g.Fail(name, err)
	}
	return ReadTableFunc(g, name, from, changeDecoder[K, V](f), withFormats(g, name, opts, f.keys, f.values)...)
}

// A changeFormat decodes keys and values to JSON. It is zero if they are JSON already.
type changeFormat = RecordFormat[json.RawMessage, json.RawMessage]

// checkTags returns an error for a field that names its column only in an avro tag. It would stay zero.
func checkTags(types ...reflect.Type) error {
	for _, t := range types {
		if t = connect.Indirect(t); t.Kind() != reflect.Struct {
			continue
		}
		for _, f := range reflect.VisibleFields(t) {
			column, _, _ := strings.Cut(f.Tag.Get("avro"), ",")
			if column != "" && column != "-" && f.Tag.Get("json") == "" && !strings.EqualFold(column, f.Name) {
				return fmt.Errorf("field %s of %v: columns are matched by json tags; add json:%q", f.Name, t, column)
			}
		}
	}
	return nil
}

func changeDecoder[K comparable, V any](f changeFormat) func(Record, *Change[K, V]) error {
	changes, rows := newChangeReader(f, reflect.TypeFor[K](), reflect.TypeFor[V]()), format.JSON[V]()
	return func(r Record, to *Change[K, V]) error {
		c, err := changes.read(r, &to.Key)
		if to.Deleted, to.Unchanged = c.row == nil, c.unchanged; err != nil || to.Deleted {
			return err
		}
		return c.rowError(rows.Decode(c.row, &to.Row))
	}
}

// A changeReader reads the records of Debezium. Several goroutines may use it at the same time.
type changeReader struct {
	format       changeFormat
	keys, values connect.Unwrapper
	isCompound   bool // the key is a struct with a field for each column
}

//go:noinline
func newChangeReader(f changeFormat, key, row reflect.Type) *changeReader {
	c := &changeReader{format: f, isCompound: key.Kind() == reflect.Struct && !connect.DecodesItself(key)}
	if !c.isCompound {
		key = reflect.MapOf(reflect.TypeFor[string](), key)
	}
	c.keys.Plan = func(s *connect.Schema) connect.Conversion { return connect.Convert(s, key) }
	c.values.Plan = func(s *connect.Schema) connect.Conversion { return connect.Convert(s.FieldNamed("after"), row) }
	return c
}

// A rowChange is a record of Debezium without its key.
type rowChange struct {
	row       []byte // JSON; nil if the row is deleted
	unchanged []string
	hasSchema bool
}

// A changeEvent is the value of a Debezium record.
type changeEvent struct {
	Op      string          `json:"op"`
	After   json.RawMessage `json:"after"`
	Payload json.RawMessage `json:"payload"` // another event, in an envelope that is not Connect's own
}

// read decodes the key of a record into key, and returns the rest.
func (c *changeReader) read(r Record, key any) (change rowChange, err error) {
	value, err := connectJSON(c.format.values, r.Value)
	if err != nil {
		return change, err
	}
	value, convert, hasSchema := c.values.Unwrap(value)
	isTombstone := r.Value == nil || hasSchema && connect.IsNull(value)

	var e changeEvent
	if !isTombstone {
		if err = json.Unmarshal(value, &e); err == nil && e.Op == "" && e.Payload != nil {
			err = json.Unmarshal(bytes.Clone(e.Payload), &e)
		}
		if err != nil {
			return change, err
		}
	}
	if e.Op == "t" {
		return change, errors.New("the table was truncated, and the record does not say which rows are gone; to go " +
			"on, give the step another name and start once with -drop-state and kafka.From a later time")
	}

	if r.Key == nil && isTombstone {
		return change, ErrTombstone
	}
	if r.Key == nil {
		return change, errors.New("the record has no key: the table needs a primary key, or message.key.columns")
	}
	if err := c.readKey(r.Key, key); err != nil {
		return change, keyError(err)
	}

	switch {
	case isTombstone, e.Op == "d":
		return change, nil
	case !slices.Contains([]string{"c", "r", "u"}, e.Op):
		return change, fmt.Errorf("op %q: want a change of a row (c, r, u, d); read rows without op with "+
			"kafka.ReadTable", e.Op)
	case len(e.After) == 0 || connect.IsNull(e.After):
		return change, fmt.Errorf("op %q: the record has no after", e.Op)
	}

	change.hasSchema = hasSchema
	if change.row, change.unchanged, err = removeUnchanged(e.After); err == nil {
		change.row, err = convert.Apply(change.row)
	}
	return change, err
}

// rowError adds a remedy to the error of decoding the row.
func (c rowChange) rowError(err error) error {
	if err == nil || c.hasSchema {
		return err
	}
	return fmt.Errorf("%w; decimals and times are converted only in records with schemas (schemas.enable)", err)
}

// readKey decodes the columns of a key into a struct, or a single column into a value.
func (c *changeReader) readKey(data []byte, key any) error {
	data, err := connectJSON(c.format.keys, data)
	if err != nil {
		return err
	}
	data, convert, _ := c.keys.Unwrap(data)
	if data, err = convert.Apply(data); err != nil {
		return err
	}
	var columns map[string]json.RawMessage
	if err := json.Unmarshal(data, &columns); err != nil {
		return err
	}

	switch {
	case len(columns) == 0:
		return errors.New("it has no columns: the table needs a primary key, or message.key.columns")
	case c.isCompound:
		d := json.NewDecoder(bytes.NewReader(data))
		d.DisallowUnknownFields() // without the column, several rows would have the same key
		return d.Decode(key)
	case len(columns) > 1:
		return fmt.Errorf("it has the columns %s; use a struct with a field for each",
			strings.Join(slices.Sorted(maps.Keys(columns)), ", "))
	}
	for _, value := range columns {
		data = value
	}
	return json.Unmarshal(data, key)
}

// connectJSON returns the JSON of a key or value that has a format, or is JSON if the format is nil.
func connectJSON(f format.Format[json.RawMessage], data []byte) ([]byte, error) {
	if f == nil || data == nil || format.IsJSON(f) {
		return cutSchemaID(data, "read Avro with kafka.ReadChangesFormat and avro.ConnectJSON")
	}
	var text json.RawMessage
	err := f.Decode(data, &text)
	return text, err
}
