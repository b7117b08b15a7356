package rowformat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/connect"
	"github.com/flyball-stream/flyball/dataflow/internal/lines"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// Debezium decodes the events of Debezium, with or without schemas. Several goroutines may use it.
type Debezium struct {
	table, key    *connector.Table
	after, before *JSON // of the old row only the key is sure to be there
}

var _ operator.Starter = (*Debezium)(nil)

// NewDebezium returns the decoder for a table.
func NewDebezium(t *connector.Table) *Debezium {
	if len(t.Key) == 0 {
		t.Options.Fail("format", "Debezium's changes are those of a table with a key; declare its PRIMARY KEY")
	}
	d := &Debezium{table: t, key: KeyTable(t), after: NewJSON(t), before: NewJSON(KeyTable(t))}
	for _, j := range []*JSON{d.after, d.before} {
		j.GuessTypes()
		j.envelopes = &connect.Unwrapper{
			Plan: func(s *connect.Schema) connect.Conversion { return j.plan(s.FieldNamed("after")) },
		}
	}
	return d
}

// GuessTypes makes the decoder assume Debezium's encodings for values without a schema.
func (j *JSON) GuessTypes() {
	for i, c := range j.columns {
		j.columns[i].isDebezium, j.columns[i].convert = true, guessConversion(c.Type)
	}
}

// Start is as for [JSON].
func (d *Debezium) Start(ctx context.Context, site operator.Site) error {
	return d.after.Start(ctx, site)
}

// builders has the memory for the rows and keys of changes. The tables that store these copy them.
var builders = sync.Pool{New: func() any { return new(row.Builder) }}

var event = membersOf("before", "after", "op", "ts_ms")

// Decode returns the change of an event. It has no key if the event is null, or a deletion without the old row.
func (d *Debezium) Decode(message []byte) (c Change, err error) {
	rows := builders.Get().(*row.Builder)
	defer builders.Put(rows)
	payload, decode := d.after.unwrap(message)
	if payload == nil || connect.IsNull(payload) {
		return c, nil
	}
	var values [4][]byte
	if err := event.find(payload, values[:]); err != nil {
		return c, err
	}
	before, after, op := values[0], values[1], values[2]
	c.Millis, _ = plaintext.ParseSmallInt(values[3])
	switch string(op) {
	case `"d"`:
		c.Key, err = d.oldKey(rows, message, before)
		return c, err
	case `"c"`, `"r"`, `"u"`:
	case `"t"`:
		return c, errors.New("the table was truncated, and the event does not say which rows are gone; read the " +
			"events after it with new state")
	default:
		return c, errors.New("the event has no op c, r, u or d; read plain rows with format = 'json'")
	}
	switch c.Row, err = d.after.build(rows, after, decode); {
	case err != nil:
		return c, err
	case c.Row == "":
		return c, errors.New("the event has no row in after")
	case d.table.EventTime != nil && isPartial(c.Row):
		return c, fmt.Errorf("%w, or remove the option event_time", errPartial)
	}
	c.Key = rows.End(d.table.AppendKey(rows.Begin(), c.Row))
	if old, err := d.oldKey(rows, message, before); err == nil && old != c.Key { // an update need not have the old key
		c.OldKey = old
	}
	return c, nil
}

func (d *Debezium) oldKey(rows *row.Builder, message, before []byte) (row.Row, error) {
	if isNull(before) {
		return "", nil
	}
	_, decode := d.before.unwrap(message)
	key, err := d.before.build(rows, before, decode)
	if err != nil {
		return "", fmt.Errorf("before: %w", err)
	}
	return rows.End(d.key.AppendKey(rows.Begin(), key)), nil
}

// build is decodeWith for a row that shares its memory with others, unless it has a schema.
func (j *JSON) build(rows *row.Builder, object []byte, decode connect.Conversion) (row.Row, error) {
	if decode != nil || isNull(object) {
		return j.decodeWith(object, decode)
	}
	b, err := j.appendRow(rows.Begin(), object)
	return rows.End(b), err
}

// DebeziumInput returns the decoder of files with an event in each line.
func DebeziumInput(t *connector.Table) Lines[Change] {
	d := debeziumLines{events: NewDebezium(t)}
	return Lines[Change]{lines.Codec{
		Extension: ".jsonl", Start: d.events.Start, NewDecoder: func() lines.Decoder { return d },
	}}
}

type debeziumLines struct {
	lines.Headless
	events *Debezium
}

func (d debeziumLines) Decode(line []byte, record unsafe.Pointer) (bool, error) {
	line = skipSpaces(line)
	if payload, _ := d.events.after.unwrap(line); isNull(payload) { // a tombstone only repeats a deletion
		return false, nil
	}
	c, err := d.events.Decode(line)
	if err != nil {
		return false, objects.ExplainLine(line, err)
	} else if c.Key == "" {
		return false, errors.New("the deletion has no row in before")
	}
	*(*Change)(record) = c
	return true, nil
}

// EventKey returns a function that returns the key of t in a row of before, after and op.
func EventKey(t *connector.Table) func(connector.Row) (connector.Row, error) {
	key := KeyTable(t)
	objects := NewJSON(&connector.Table{Columns: key.Columns, Options: &connector.Options{}})
	return func(event row.Row) (row.Row, error) {
		r, err := objects.Decode([]byte(cmp.Or(event.At(1).S, event.At(0).S)))
		if err != nil {
			return "", err
		}
		return key.KeyOf(r), nil
	}
}
