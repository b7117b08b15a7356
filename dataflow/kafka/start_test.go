package kafka

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// TestFrom starts reading at each kind of position. Value n is at offset n-1, n seconds after the
// first one.
func TestFrom(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic := topicOf(t, c, 1)
	first := time.Now().Add(-time.Hour)
	records := numbers(topic, 0, 1, 10)
	for i, r := range records {
		r.Timestamp = first.Add(time.Duration(i) * time.Second)
	}
	client := producer(t, c)
	write(t, client, records)
	admin, err := newAdmin(c)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	var seven kadm.Offsets
	seven.AddOffset(topic, 0, 7, -1)
	if err := admin.CommitAllOffsets(t.Context(), topic, seven); err != nil {
		t.Fatal(err)
	}

	for name, test := range map[string]struct {
		from Start
		want string
	}{
		"earliest":  {Earliest(), "1"},
		"since":     {Since(first.Add(3500 * time.Millisecond)), "5"},
		"committed": {Committed(topic), "8"},
		"latest":    {Latest(), "11"},
	} {
		s := texts(c, topic)
		s.start = test.from
		if err := s.Start(t.Context(), operator.Site{}); err != nil {
			t.Fatal(err)
		}
		r := openAll(t, s)[0]
		if name == "latest" {
			write(t, client, numbers(topic, 0, 11, 11))
		}
		if got := read(t, r, 1)[0]; got != test.want {
			t.Errorf("%s: the first record is %s, want %s", name, got, test.want)
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}
}

// TestUnknownGroup starts at the position of a consumer group that has not read the topic.
func TestUnknownGroup(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	s := texts(c, topicOf(t, c, 1))
	s.start = Committed("unknown-" + s.topic)
	if err := s.Start(t.Context(), operator.Site{}); err != nil {
		t.Fatal(err)
	}
	_, err := s.Splits(t.Context())
	if !operator.IsPermanent(err) || !strings.Contains(fmt.Sprint(err), "kafka.Earliest") {
		t.Errorf("got %v, want a permanent error that names kafka.Earliest", err)
	}
}

// TestGroup commits the positions of a flow to a consumer group.
func TestGroup(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic := topicOf(t, c, 2)
	write(t, producer(t, c), numbers(topic, 1, 1, 10))
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		in := ReadFunc(g, "in", member(t, c, topic, "").Topic(topic), valueOf, UntilEnd[string](), Group[string](topic))
		dataflowtest.Collect(in, "out")
	})
	admin, err := newAdmin(c)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	committed, err := admin.FetchOffsets(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	if at, _ := committed.Lookup(topic, 1); at.At != 10 {
		t.Errorf("the group is at %d, want 10", at.At)
	}
}
