package kafka

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/internal/connect"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

type customer struct {
	Name  string `json:"name"`
	Notes string `json:"notes"` // large, so a database does not log it unless it changes
	Visit int    `json:"visit"`
}

// produce writes records to the partitions of their keys.
func produce(t *testing.T, c Cluster, records []*kgo.Record) {
	t.Helper()
	options, err := c.options()
	if err != nil {
		t.Fatal(err)
	}
	client, err := kgo.NewClient(append(options, kgo.MetadataMinAge(newTopicPause))...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// rowsOf applies updates, and checks that each follows from the previous one.
func rowsOf[K, V comparable](t *testing.T, updates []dataflow.Update[K, V]) map[K]V {
	t.Helper()
	rows := map[K]V{}
	for _, u := range updates {
		before, there := rows[u.Key]
		if before != u.Before || there == (u.Kind == dataflow.Inserted) {
			t.Fatalf("update %+v follows %+v (%v)", u, before, there)
		}
		rows[u.Key] = u.After
		if u.Kind == dataflow.Deleted {
			delete(rows, u.Key)
		}
	}
	return rows
}

// TestReadTable compares a table with a map to which the same changes were applied.
func TestReadTable(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic := topicOf(t, c, 4)
	r := rand.New(rand.NewPCG(1, 2))
	want := map[string]customer{}
	var records []*kgo.Record
	for range 5000 {
		key := fmt.Sprint("customer", r.IntN(200))
		record := &kgo.Record{Topic: topic, Key: []byte(key)}
		if r.IntN(4) == 0 {
			delete(want, key)
		} else {
			want[key] = customer{Name: key, Visit: r.IntN(3)}
			record.Value, _ = json.Marshal(want[key])
		}
		records = append(records, record)
	}
	produce(t, c, records)

	var updates *dataflowtest.Collected[dataflow.Update[string, customer]]
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		table := ReadTable(g, "customers", c.Topic(topic), UntilEnd[Change[string, customer]]())
		updates = dataflowtest.Collect(table.Updates(), "out")
	})
	if got := rowsOf(t, updates.Values()); !maps.Equal(got, want) {
		t.Errorf("got %d rows, want %d: %v, %v", len(got), len(want), got, want)
	}
}

// TestTableGrows adds a partition to the topic of a table. The records of a key are then not in
// order any more.
func TestTableGrows(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	s := texts(c, topicOf(t, c, 1))
	s.fixedPartitions = true
	if err := s.Start(t.Context(), operator.Site{}); err != nil {
		t.Fatal(err)
	}
	openAll(t, s)
	if r, err := s.consumer.admin.UpdatePartitions(t.Context(), 2, s.topic); err != nil || r.Error() != nil {
		t.Fatal(err, r.Error())
	}
	var err error
	for err == nil { // the client remembers the topic for a moment
		_, err = s.Splits(t.Context())
	}
	if !operator.IsPermanent(err) || !strings.Contains(err.Error(), "more partitions") {
		t.Errorf("Splits: got %v, want an error that the topic has more partitions", err)
	}
}

// A database is a table that logs its changes like Debezium.
type database struct {
	topic   string
	rows    map[int]customer
	records []*kgo.Record
	schemas bool
}

func (d *database) log(id int, op string, before, after any) {
	part := func(payload any) []byte {
		if d.schemas {
			payload = map[string]any{"schema": map[string]any{"type": "struct"}, "payload": payload}
		}
		b, _ := json.Marshal(payload)
		return b
	}
	d.records = append(d.records, &kgo.Record{
		Topic: d.topic, Key: part(map[string]any{"id": id}),
		Value: part(map[string]any{"op": op, "before": before, "after": after, "ts_ms": 1, "source": map[string]any{}}),
	})
}

func (d *database) change(r *rand.Rand) {
	id := r.IntN(100)
	old, there := d.rows[id]
	switch {
	case !there:
		d.rows[id] = customer{fmt.Sprint("name", id), fmt.Sprint("notes", r.Int()), 1}
		d.log(id, []string{"c", "r"}[r.IntN(2)], nil, d.rows[id])
	case r.IntN(4) == 0:
		delete(d.rows, id)
		d.log(id, "d", map[string]any{"id": id}, nil)
		tombstone := *d.records[len(d.records)-1]
		tombstone.Value = nil
		d.records = append(d.records, &tombstone)
	case r.IntN(4) == 0:
		old.Notes = fmt.Sprint("other notes", r.Int())
		d.rows[id] = old
		d.log(id, "u", nil, old)
	default:
		old.Visit++
		d.rows[id] = old
		d.log(id, "u", nil, map[string]any{"name": old.Name, "visit": old.Visit, "notes": "__debezium_unavailable_value"})
	}
}

func withCity(_ int, row *customer, city *string) (string, bool) {
	if row == nil || city == nil {
		return "", false
	}
	return fmt.Sprint(*city, *row), true
}

// TestReadChanges joins the changes of a database with a compacted topic, and compares the result with the database.
func TestReadChanges(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	names := topicOf(t, c, 2)
	var other []*kgo.Record
	for id := range 50 {
		city := fmt.Appendf(nil, `"city%d"`, id)
		other = append(other, &kgo.Record{Topic: names, Key: fmt.Append(nil, id), Value: city})
	}
	produce(t, c, other)
	for _, schemas := range []bool{false, true} {
		t.Run(fmt.Sprint("schemas ", schemas), func(t *testing.T) {
			d := database{topic: topicOf(t, c, 3), rows: map[int]customer{}, schemas: schemas}
			r := rand.New(rand.NewPCG(3, 4))
			for range 3000 {
				d.change(r)
			}
			produce(t, c, d.records)
			want := map[int]string{}
			for id, row := range d.rows {
				if id < 50 {
					want[id] = fmt.Sprintf("city%d%v", id, row)
				}
			}

			var updates *dataflowtest.Collected[dataflow.Update[int, string]]
			dataflowtest.Run(t, func(g *dataflow.Graph) {
				customers := ReadChanges(g, "customers", c.Topic(d.topic), UntilEnd[Change[int, customer]]())
				cities := ReadTable(g, "cities", c.Topic(names), UntilEnd[Change[int, string]]())
				joined := dataflow.JoinTables(customers, "join", cities, withCity)
				updates = dataflowtest.Collect(joined.Updates(), "out")
			})
			if got := rowsOf(t, updates.Values()); !maps.Equal(got, want) {
				t.Errorf("got %d rows, want %d: %v, %v", len(got), len(want), got, want)
			}
		})
	}
}

// TestDecodeChange decodes records that are not changes of a row, and placeholders of all types.
func TestDecodeChange(t *testing.T) {
	t.Parallel()
	type pair struct{ A, B int }
	decode := changeDecoder[pair, customer](changeFormat{})
	for name, test := range map[string]struct {
		key, value, want string
	}{
		"truncation":    {`null`, `{"op":"t","before":null,"after":null}`, "truncated"},
		"no key":        {``, `{"op":"c","after":{}}`, "has no key"},
		"message":       {`{"a":1,"b":2}`, `{"op":"m"}`, `op "m"`},
		"rows":          {`{"a":1,"b":2}`, `{"name":"x"}`, "kafka.ReadTable"},
		"no after":      {`{"a":1,"b":2}`, `{"op":"u","after":null}`, "no after"},
		"other columns": {`{"a":1,"b":2,"c":3}`, `{"op":"c","after":{}}`, `unknown field "c"`},
		"null key":      {`null`, `{"op":"c","after":{}}`, "no columns"},
		"Avro":          {`{"a":1,"b":2}`, "\x00\x00\x00\x00\x07\x00\x02", "kafka.ReadChangesFormat"},
		"no schemas":    {`{"a":1,"b":2}`, `{"op":"c","after":{"visit":"BOI="}}`, "schemas.enable"},
		"no JSON":       {`{"a":1,"b":2}`, `Obj`, "invalid character"},
	} {
		r := Record{Key: []byte(test.key), Value: []byte(test.value)}
		if test.key == "" {
			r.Key = nil
		}
		var to Change[pair, customer]
		if err := decode(r, &to); !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%s: got %v, want an error with %q", name, err, test.want)
		}
	}

	var two Change[int, customer]
	r := Record{Key: []byte(`{"a":1,"b":2}`), Value: []byte(`{"op":"c","after":{}}`)}
	err := changeDecoder[int, customer](changeFormat{})(r, &two)
	if !strings.Contains(fmt.Sprint(err), "columns a, b") {
		t.Errorf("two columns as a number: got %v, want an error that names them", err)
	}

	for form := range connect.Placeholders {
		var to Change[pair, customer]
		value := fmt.Sprintf(`{"op":"u","after":{"name":"x", "notes": %s}}`, form)
		err := decode(Record{Key: []byte(`{"a":1,"b":2}`), Value: []byte(value)}, &to)
		if err != nil || len(to.Unchanged) != 1 || to.Unchanged[0] != "notes" || to.Row.Name != "x" {
			t.Errorf("%s: got %+v, %v; want notes to be unchanged", form, to, err)
		}
	}
}

// TestUnavailable reads a change without a value that no earlier record has.
func TestUnavailable(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	d := database{topic: topicOf(t, c, 1)}
	d.log(1, "u", nil, map[string]any{"name": "x", "visit": 2, "notes": "__debezium_unavailable_value"})
	produce(t, c, d.records)
	flow := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		table := ReadChanges(g, "customers", c.Topic(d.topic), UntilEnd[Change[int, customer]]())
		dataflowtest.Collect(table.Updates(), "out")
	})
	err := run(t, flow)
	for _, text := range []string{"customers/rows", d.topic + "/0 at 0", "leaves out notes", "REPLICA IDENTITY FULL"} {
		if !operator.IsPermanent(err) || !strings.Contains(fmt.Sprint(err), text) {
			t.Errorf("got %v, want a permanent error with %q", err, text)
		}
	}

	// The remedies: a row without the field, and the option.
	type brief struct{ Name string }
	var briefs *dataflowtest.Collected[dataflow.Update[int, brief]]
	var zeroed *dataflowtest.Collected[dataflow.Update[int, customer]]
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		short := ReadChanges(g, "short", c.Topic(d.topic), UntilEnd[Change[int, brief]]())
		briefs = dataflowtest.Collect(short.Updates(), "briefs")
		whole := ReadChanges(g, "whole", c.Topic(d.topic), UntilEnd[Change[int, customer]](),
			ZeroUnavailable[int, customer]())
		zeroed = dataflowtest.Collect(whole.Updates(), "zeroed")
	})
	if got := rowsOf(t, briefs.Values()); !maps.Equal(got, map[int]brief{1: {"x"}}) {
		t.Errorf("without the field: got %v", got)
	}
	if got := rowsOf(t, zeroed.Values()); !maps.Equal(got, map[int]customer{1: {Name: "x", Visit: 2}}) {
		t.Errorf("with ZeroUnavailable: got %v", got)
	}
}
