package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// avroStrings is a format of short Avro strings with the ID of a schema. Like the formats of a registry, it works only
// after it was started.
type avroStrings struct{ started atomic.Bool }

func (f *avroStrings) Start(context.Context, operator.Site) error {
	f.started.Store(true)
	return nil
}

func (f *avroStrings) Append(dst []byte, v *string) ([]byte, error) {
	if !f.started.Load() {
		return dst, errors.New("not started")
	}
	return append(append(dst, 0, 0, 0, 0, 1, byte(2*len(*v))), *v...), nil
}

func (f *avroStrings) Decode(data []byte, v *string) error {
	if !f.started.Load() {
		return errors.New("not started")
	}
	*v = string(data[6:])
	return nil
}

// TestKeyFormats writes keys in a format, and reads them as a stream and as a table.
func TestKeyFormats(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic := c.Topic(topicOf(t, c, 1))
	sales := []sale{{"Lund", 1}, {"Lyon", 2}, {"Lund", 3}}
	fresh := func() RecordFormat[string, sale] { return Formats[string](new(avroStrings), format.JSON[sale]()) }
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		s := dataflowtest.FromSlice(g, "sales", sales)
		WriteFormat(s, "out", topic, WithKeyFormat(fresh(), shop), dataflow.Parallelism(1))
	})
	if _, err := visible(t, c, topic.Name); err != nil { // it waits for the marks of the commit
		t.Fatal(err)
	}

	var entries *dataflowtest.Collected[dataflow.Entry[string, sale]]
	var decoded, raw *dataflowtest.Collected[dataflow.Update[string, sale]]
	end := UntilEnd[Change[string, sale]]()
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		stream := ReadWithKeys(g, "stream", topic, fresh(), UntilEnd[dataflow.Entry[string, sale]]())
		entries = dataflowtest.Collect(stream, "entries")
		decoded = dataflowtest.Collect(ReadTableWithKeys(g, "table", topic, fresh(), end).Updates(), "decoded")
		asText := Formats(format.Text(), format.JSON[sale]())
		raw = dataflowtest.Collect(ReadTableWithKeys(g, "text", topic, asText, end).Updates(), "raw")
	})
	got := slices.SortedFunc(slices.Values(entries.Values()), func(a, b dataflow.Entry[string, sale]) int {
		return int(a.Value.Cents - b.Value.Cents)
	})
	if fmt.Sprint(got) != "[{Lund {Lund 1}} {Lyon {Lyon 2}} {Lund {Lund 3}}]" {
		t.Errorf("the stream has %v", got)
	}
	if got := rowsOf(t, decoded.Values()); !maps.Equal(got, map[string]sale{"Lund": sales[2], "Lyon": sales[1]}) {
		t.Errorf("the table has %v", got)
	}
	if got := rowsOf(t, raw.Values()); got["\x00\x00\x00\x00\x01\x08Lund"] != sales[2] {
		t.Errorf("the table with the bytes of the keys has %q", slices.Collect(maps.Keys(got)))
	}

	err := run(t, dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		dataflowtest.Collect(ReadTable(g, "table", topic, end).Updates(), "out")
	}))
	if !strings.Contains(fmt.Sprint(err), "kafka.ReadTableWithKeys") {
		t.Errorf("without the format of the keys: got %v", err)
	}
}

// TestKeysAsText tells keys with the ID of a schema from other binary keys.
func TestKeysAsText(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		key       string
		values    any
		isRefused bool
	}{
		{"\x00\x00\x00\x00\x01\x08Lund", format.Text(), true},
		{"\x00\x00\x00\x00\x01\x0e", new(avroStrings), true}, // a number
		{"\x00\x00\x00\x00\x01\x0e", format.Text(), false},
		{"\x00\x00\x00\x00\x00\x00\x00\x2a", new(avroStrings), false}, // of Java's LongSerializer
		{"\x00\x00\x00\x00\x01\x0e", format.JSON[string](), false},
		{"", new(avroStrings), false},
	} {
		var got string
		f, _ := c.values.(format.Format[string])
		isJSON := format.IsJSON(f)
		err := plainKeys[string](c.values, isJSON)([]byte(c.key), &got)
		if (err != nil) != c.isRefused || err == nil && got != c.key {
			t.Errorf("%q with values of %T: got %q, %v", c.key, c.values, got, err)
		}
	}
}
