package kafka

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/kafka/internal/kafkatest"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// TestPattern reads topics that are created while the flow runs, which begins without any.
func TestPattern(t *testing.T) {
	t.Parallel()
	c, name := brokers(t), kafkatest.Name(t)
	f := start(t, func(g *dataflow.Graph) dataflow.Stream[string] {
		return ReadFunc(g, "in", c.TopicsMatching(regexp.QuoteMeta(name)+"-[a-z]"), valueOf)
	})
	for i, suffix := range []string{"-a", "-a-not", "-b"} {
		topic := name + suffix
		kafkatest.Create(t, c.Brokers, topic, 2)
		records := slices.Concat(numbers(topic, 0, 10*i, 10*i+4), numbers(topic, 1, 10*i+5, 10*i+9))
		write(t, producer(t, c), records)
		if suffix != "-a-not" {
			f.want(t, records)
		}
	}
}

// TestAddedTopic resumes from the checkpoint of one topic with a list of two. The new topic is read
// from its start, whatever From says.
func TestAddedTopic(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	first, second := topicOf(t, c, 1), topicOf(t, c, 1)
	write(t, producer(t, c), slices.Concat(numbers(first, 0, 1, 5), numbers(second, 0, 11, 15)))
	stored := fmt.Appendf(nil, `{"topic":%q,"partition":0,"start":3,"end":-1}`, first)
	held := []operator.Committed{{Split: operator.Split{ID: first + "/0", Payload: stored}}}

	if err := texts(c, second).Resumes(held); !strings.Contains(fmt.Sprint(err), "keep that topic") {
		t.Errorf("Resumes without the first topic: got %v, want an error", err)
	}
	s := texts(c, c.Topics(second, first).Name)
	s.start = Latest()
	must(t, s.Resumes(held))
	must(t, s.Start(t.Context(), operator.Site{}))
	s.Restored(held)
	readers := openAll(t, s)
	if got := slices.Concat(read(t, readers[0], 2), read(t, readers[1], 5)); got[0] != "4" || got[2] != "11" {
		t.Errorf("read %v, want 4, 5 and 11 to 15", got)
	}
}

// TestPatternLosesTopic resumes after a matching topic was deleted. The source stops, or goes on with
// the option that its error names.
func TestPatternLosesTopic(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	gone, stays := topicOf(t, c, 1), topicOf(t, c, 1)
	pattern := c.TopicsMatching(gone + "|" + stays).Name
	var held []operator.Committed
	for _, split := range listed(t, texts(c, pattern), operator.Site{}) {
		held = append(held, operator.Committed{Split: split})
	}
	_, err := adminOf(t, c).DeleteTopic(t.Context(), gone)
	must(t, err)

	strict, lenient, shown := texts(c, pattern), texts(c, pattern), newConsole()
	lenient.skipExpired = true
	var readers [][]*reader[string]
	for _, s := range []*source[string]{strict, lenient} {
		must(t, s.Start(t.Context(), shown.site()))
		s.Restored(held)
		readers = append(readers, openAll(t, s))
	}
	_, err = readAll(t, readers[0][0])
	wantPermanent(t, err, gone, "kafka.SkipExpired")
	wantPermanent(t, strict.Check(t.Context(), operator.Trial{Positions: held}), gone, "kafka.SkipExpired")
	must(t, lenient.Check(t.Context(), operator.Trial{Positions: held}))
	_, err = readAll(t, readers[1][0])
	if err != io.EOF || lenient.Endless() || shown.counts["deleted_partitions"] != 1 {
		t.Errorf("with SkipExpired: got %v and counters %v, want the end of one partition", err, shown.counts)
	}
	write(t, producer(t, c), numbers(stays, 0, 1, 1))
	read(t, readers[1][1], 1)
}

// TestNoMatch checks that a source needs a topic if it begins or ends at its current positions.
func TestNoMatch(t *testing.T) {
	t.Parallel()
	c, name := brokers(t), kafkatest.Name(t)
	s := texts(c, c.TopicsMatching(name).Name)
	s.bounded = true
	_, err := s.Splits(t.Context())
	wantPermanent(t, err, "no topic at", "create one")
	kafkatest.Create(t, c.Brokers, name, 1)
	if splits := listed(t, s, operator.Site{}); len(splits) != 1 {
		t.Errorf("got the splits %v, want one", splits)
	}
}

// TestSeveralRefused builds flows that cannot use several topics.
func TestSeveralRefused(t *testing.T) {
	var c Cluster
	for want, define := range map[string]func(*dataflow.Graph){
		"missing closing":    func(g *dataflow.Graph) { Read(g, "in", c.TopicsMatching("(a")) },
		"topic is empty":     func(g *dataflow.Graph) { Read(g, "in", c.Topics("a", "")) },
		"a table of its own": func(g *dataflow.Graph) { ReadTable[string, int](g, "in", c.Topics("a", "b")) },
		"set Record.Topic":   func(g *dataflow.Graph) { Write(Read(g, "in", c.Topic("a")), "out", c.Topics("b", "c")) },
	} {
		flow := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { define(g) })
		if _, err := flow.Build(flow.Params()); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
