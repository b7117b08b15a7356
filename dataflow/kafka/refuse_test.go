package kafka

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// configure changes the configuration of a topic.
func configure(t *testing.T, c Cluster, topic, key, value string) {
	t.Helper()
	admin, err := newAdmin(c)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	change := kadm.AlterConfig{Op: kadm.SetConfig, Name: key, Value: &value}
	done, err := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{change}, topic)
	if err != nil || done[0].Err != nil {
		t.Fatal(err, done)
	}
	for { // the broker applies it a moment later
		now, err := admin.DescribeTopicConfigs(t.Context(), topic)
		if err != nil {
			t.Fatal(err)
		}
		if slices.ContainsFunc(now[0].Configs, func(c kadm.Config) bool {
			return c.Key == key && c.MaybeValue() == value
		}) {
			return
		}
	}
}

// TestRefused writes records that a topic does not accept. They are passed to the flow's policy,
// and the others are committed.
func TestRefused(t *testing.T) {
	c := brokers(t)
	topic := topicOf(t, c, 1)
	configure(t, c, topic, "max.message.bytes", "2000")
	configure(t, c, topic, "message.timestamp.before.max.ms", "3600000")
	configure(t, c, topic, "message.timestamp.after.max.ms", "60000")
	encode := func(v Record, into *Record) error {
		*into = v
		return nil
	}
	now := time.Now()
	good := []Record{
		{Value: make([]byte, 1900), Time: now}, {Key: []byte("k"), Time: now.Add(-59 * time.Minute)},
	}
	bad := []struct {
		record Record
		err    error
	}{
		{Record{Value: make([]byte, 1940), Time: now}, kerr.MessageTooLarge},
		{Record{Value: make([]byte, 100_000_000), Time: now}, kerr.MessageTooLarge},
		{Record{Time: now.Add(-61 * time.Minute)}, kerr.InvalidTimestamp},
		{Record{Time: now.Add(2 * time.Minute)}, kerr.InvalidTimestamp},
	}

	var refused []error
	s := newSink(writing{cluster: c, topic: topic, timeout: time.Minute}, encode).(*sink[Record])
	err := s.Start(t.Context(), operator.Site{Refuse: func(_ any, err error) error {
		refused = append(refused, err)
		return nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	w, err := s.Open(t.Context(), operator.Place{State: t.Name(), Step: "out", Parallelism: 1})
	if err != nil {
		t.Fatal(err)
	}
	b := operator.NewPool[Record]().Get()
	b.Append(good[0], 0)
	for _, x := range bad {
		b.Append(x.record, 0)
	}
	b.Append(good[1], 0)
	if err := w.Write(t.Context(), b); err != nil {
		t.Fatal(err)
	}
	p, err := w.Prepare(1)
	if err != nil {
		t.Fatal(err)
	}
	token, err := p.Persist(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Commit(t.Context(), token); err != nil {
		t.Fatal(err)
	}
	if got, err := visible(t, c, topic); err != nil || len(got) != len(good) {
		t.Errorf("the topic has %d records, %v; want %d", len(got), err, len(good))
	}
	if len(refused) != len(bad) {
		t.Fatalf("refused: %v; want %d errors", refused, len(bad))
	}
	for i, x := range bad {
		if !errors.Is(refused[i], x.err) || !strings.Contains(refused[i].Error(), topic) {
			t.Errorf("refused for %q, want %v", refused[i], x.err)
		}
	}
}

// TestLimits writes records of growing size, one per batch. The broker must accept the largest that
// the sink does not refuse, and no larger one.
func TestLimits(t *testing.T) {
	c := brokers(t)
	topic := topicOf(t, c, 1)
	configure(t, c, topic, "max.message.bytes", "1000")
	options, err := c.options()
	if err != nil {
		t.Fatal(err)
	}
	client, err := kgo.NewClient(append(options, kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	l := limits{maxBatch: 1000, before: 1 << 40, after: 1 << 40}
	taken := 0
	for n := 900; n < 950; n++ {
		r := &kgo.Record{
			Topic: topic, Key: []byte("key"), Value: make([]byte, n), Headers: []kgo.RecordHeader{{Key: "h"}},
			Timestamp: time.Now(),
		}
		mine := l.check(r, r.Timestamp)
		theirs := client.ProduceSync(t.Context(), r).FirstErr()
		if (mine == nil) != (theirs == nil) {
			t.Fatalf("%d bytes: the sink says %v, the broker %v", n, mine, theirs)
		}
		if theirs == nil {
			taken++
		}
	}
	if taken == 0 || taken == 50 {
		t.Errorf("%d of 50 records were taken", taken)
	}
}

// TestCompacted writes a record without a key to a compacted topic.
func TestCompacted(t *testing.T) {
	c := brokers(t)
	topic := topicOf(t, c, 1)
	configure(t, c, topic, "cleanup.policy", "compact")
	x := newTrial(t, writing{cluster: c, topic: topic, timeout: time.Minute})
	b := operator.NewPool[string]().Get()
	b.Append("a", 0)
	err := x.open(x.sink()).Write(t.Context(), b)
	want := "it has no key, and topic " + topic + " is compacted"
	if !operator.IsPermanent(err) || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("Write: got %v, want an error about the key", err)
	}
}

// TestMissingTopic writes a record to a topic that does not exist.
func TestMissingTopic(t *testing.T) {
	s := newSink(writing{cluster: brokers(t), timeout: time.Minute}, func(v string, into *Record) error {
		into.Topic = v
		return nil
	})
	w, err := s.Open(t.Context(), operator.Place{State: t.Name(), Step: "out", Parallelism: 1})
	if err != nil {
		t.Fatal(err)
	}
	b := operator.NewPool[string]().Get()
	b.Append("missing", 0)
	if err := w.Write(t.Context(), b); !operator.IsPermanent(err) || !strings.Contains(err.Error(), "does not exist") {
		t.Errorf("Write: got %v, want an error that the topic does not exist", err)
	}
}

// TestLimitsChange lowers the size limit while a flow writes. The attempt fails, and the next one
// applies the new limit.
func TestLimitsChange(t *testing.T) {
	c := brokers(t)
	x := newTrial(t, writing{cluster: c, topic: topicOf(t, c, 1), timeout: time.Minute})
	large := strings.Repeat("x", 5000)
	s := x.sink()
	w := x.open(s)
	x.commit(s, x.persist(w, 1, large))
	configure(t, c, x.w.topic, "max.message.bytes", "2000")
	write := func(w dataflow.Writer[string]) error {
		b := operator.NewPool[string]().Get()
		b.Append("small", 0)
		b.Append(large, 0)
		if err := w.Write(t.Context(), b); err != nil {
			return err
		}
		p, err := w.Prepare(2)
		if err != nil {
			return err
		}
		_, err = p.Persist(t.Context())
		return err
	}
	if err := write(w); err == nil || operator.IsPermanent(err) || !errors.Is(err, kerr.MessageTooLarge) {
		t.Errorf("got %v, want an error after which the flow starts again", err)
	}

	x.place.Generation++
	refused := 0
	site := operator.Site{Refuse: func(any, error) error { refused++; return nil }}
	if err := s.Start(t.Context(), site); err != nil {
		t.Fatal(err)
	}
	if err := write(x.open(s)); err != nil || refused != 1 {
		t.Errorf("got %v and %d refused records, want one", err, refused)
	}
}

// TestTimeout checks a flow with a timeout, and then with a checkpoint interval, that the broker
// does not allow.
func TestTimeout(t *testing.T) {
	c := brokers(t)
	for _, x := range []struct {
		timeout, interval time.Duration
		want              string
	}{
		{15 * time.Minute, 7 * time.Minute, ""},
		{16 * time.Minute, time.Minute, "kafka.Timeout is 16m0s, and the brokers at"},
		{time.Minute, 8 * time.Minute, "the checkpoint interval is 8m0s"},
	} {
		s := newSink(writing{cluster: c, timeout: x.timeout}, encodeText).(*sink[string])
		err := s.Check(t.Context(), operator.Trial{Interval: x.interval})
		if x.want == "" && err != nil {
			t.Errorf("%v: %v", x.timeout, err)
		}
		if x.want != "" && (!operator.IsPermanent(err) || !strings.Contains(err.Error(), x.want) ||
			!strings.Contains(err.Error(), "15m0s (transaction.max.timeout.ms)")) {
			t.Errorf("%v: got %v, want an error that names both settings", x.timeout, err)
		}
	}
}

// TestRetention finds records that a topic will not keep.
func TestRetention(t *testing.T) {
	now := time.Now()
	old := &kgo.Record{Timestamp: now.Add(-time.Hour)}
	for _, test := range []struct {
		policy, stamps, retention string
		expires                   bool
	}{
		{"delete", "CreateTime", "1000", true}, {"compact,delete", "CreateTime", "1000", true},
		{"delete", "CreateTime", "7200000", false}, {"delete", "CreateTime", "-1", false},
		{"compact", "CreateTime", "1000", false}, {"delete", "LogAppendTime", "1000", false},
	} {
		l := parseLimits([]kadm.Config{
			{Key: "retention.ms", Value: &test.retention}, {Key: "cleanup.policy", Value: &test.policy},
			{Key: "message.timestamp.type", Value: &test.stamps},
		})
		if got := l.isExpired(old, now); got != test.expires {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}
