package kafka

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

type sale struct {
	Shop  string
	Cents int64
}

func shop(s sale) string { return s.Shop }

// TestFormats reads CSV and writes JSON. Values that are not records become dead letters.
func TestFormats(t *testing.T) {
	c := brokers(t)
	in, out, bad := topicOf(t, c, 1), topicOf(t, c, 1), topicOf(t, c, 1)
	options, err := c.options()
	if err != nil {
		t.Fatal(err)
	}
	producer, err := kgo.NewClient(options...)
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	for _, value := range []string{"Lund,1250", "poison", "\"Lyon, Gare\",1\n"} {
		producer.Produce(t.Context(), &kgo.Record{Topic: in, Value: []byte(value)}, nil)
	}
	producer.Produce(t.Context(), &kgo.Record{Topic: in, Key: []byte("Lund")}, nil)
	if err := producer.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}

	dataflowtest.Run(t, func(g *dataflow.Graph) {
		var letters dataflow.Stream[dataflow.DeadLetter]
		sales := ReadFormat(g, "in", c.Topic(in), format.CSV[sale](), UntilEnd[sale](),
			dataflow.OnError[sale](dataflow.To(&letters)))
		WriteFormat(sales, "out", c.Topic(out), WithKey(format.JSON[sale](), shop))
		causes := dataflow.Map(letters, "cause", func(l dataflow.DeadLetter) string { return l.Error })
		WriteFormat(causes, "bad", c.Topic(bad), WithKey(format.Text(), strings.ToLower))
	})
	for topic, want := range map[string][]string{
		out: {`{"Shop":"Lund","Cents":1250}`, `{"Shop":"Lyon, Gare","Cents":1}`},
		bad: {"1 columns, want 2"},
	} {
		if got, err := visible(t, c, topic); err != nil || !slices.Equal(got, want) {
			t.Errorf("topic %s has %q, %v, want %q", topic, got, err, want)
		}
	}
}

// TestValuesInJSON refuses text that JSON cannot contain, both ways.
func TestValuesInJSON(t *testing.T) {
	decode := decoder(format.JSON[sale]())
	for _, c := range []struct {
		value []byte
		cause string
	}{
		{nil, "tombstone"}, {[]byte{}, "empty"}, {[]byte("null"), "null is not a record"},
		{[]byte("{\"Shop\":\"\xfc\"}"), "not UTF-8"}, {[]byte("{"), "unexpected end"},
	} {
		var got sale
		if err := decode(Record{Value: c.value}, &got); err == nil || !strings.Contains(err.Error(), c.cause) {
			t.Errorf("%q: got %v, %v, want an error with %q", c.value, got, err, c.cause)
		}
	}
	var r Record
	if err := WithKey(format.JSON[sale](), shop).encode(sale{Shop: "\xfc"}, &r); err == nil {
		t.Errorf("a text that is not UTF-8 is written as %q", r.Value)
	}
	if err := WithKey(format.Text(), strings.ToLower).encode("", &r); err != nil || r.Value == nil {
		t.Errorf("an empty text is written as a tombstone: %v", err)
	}
}

// A service is a format that needs a service.
type service struct {
	format.Format[string]
	started chan string
}

func (s service) Start(_ context.Context, at operator.Site) error {
	s.started <- at.Step
	return errors.New("the service is unavailable")
}

// TestFormatStarts starts the formats of sources and sinks.
func TestFormatStarts(t *testing.T) {
	f := service{format.Text(), make(chan string, 1)}
	in := dataflowtest.SourceOf[string](t, func(g *dataflow.Graph) { ReadFormat(g, "in", Topic{Name: "t"}, f) })
	out := dataflowtest.SinkOf[string](t, func(s dataflow.Stream[string]) {
		WriteFormat(s, "out", Topic{Name: "t"}, WithKey[string](f, strings.ToLower))
	})
	for step, started := range map[string]any{"in": in.(*source[string]).format, "out": out.(*sink[string]).format} {
		if err := startAll(t.Context(), operator.Site{Step: step}, started); err == nil || <-f.started != step {
			t.Errorf("the format of step %s: got %v", step, err)
		}
	}
	if err := startAll(t.Context(), operator.Site{}, format.Text(), nil); err != nil {
		t.Error(err)
	}
}

// TestFormatsThatCannotBe builds flows with types that the format does not support.
func TestFormatsThatCannotBe(t *testing.T) {
	flow := dataflow.Define("f", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		ReadFormat(g, "none", Topic{Name: "t"}, format.Format[string](nil))
		numbers := ReadFormat(g, "numbers", Topic{Name: "t"}, format.CSV[int]())
		WriteFormat(numbers, "out", Topic{Name: "u"}, WithKey(format.CSV[int](), nil))
	})
	_, err := flow.Build(&struct{}{})
	for _, want := range []string{"the format is nil", `"numbers"`, `"out"`, "must be a struct", "function is nil"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %s", err, want)
		}
	}
}

// TestServiceOfFormatIsUnavailable reads a value while the service of its format is unavailable.
// The read fails, and the record is not refused.
func TestServiceOfFormatIsUnavailable(t *testing.T) {
	for _, mark := range []func(error) error{operator.Unavailable, operator.Permanent} {
		want := mark(errors.New("the service is unavailable"))
		r := &reader[string]{
			partition: partition{End: -1}, feed: &feed{records: []*kgo.Record{{Value: []byte("a")}}},
			decode: func(Record, *string) error { return want },
		}
		in := operator.NewIntake(operator.EventClock[string]{}, r.Origin)
		fetch := &operator.Fetch{Batch: operator.NewPool[string]().Get()}
		in.Begin(fetch)
		if err := r.Read(t.Context(), in); !errors.Is(err, want) || fetch.Refused != nil || in.Len() > 0 {
			t.Errorf("got %v, %+v, want %v", err, fetch, want)
		}
	}
}
