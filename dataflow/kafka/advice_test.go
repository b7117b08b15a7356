package kafka

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/proxy"
)

// eachRefusal runs a test for each way to refuse. The tests mostly wait, so all run at the same time.
func eachRefusal(t *testing.T, test func(*testing.T, refusal), more ...refusal) {
	all := append(more, byAbsence, byClosing, byCode(kerr.InvalidRequest))
	if long.All() {
		all = append(all, bySilence, byCode(kerr.UnknownTopicOrPartition), byCode(kerr.UnknownServerError),
			byCode(kerr.UnsupportedVersion), byCode(kerr.ClusterAuthorizationFailed), byCode(kerr.RequestTimedOut))
	}
	var running sync.WaitGroup
	for _, how := range all {
		running.Go(func() { t.Run(how.String(), func(t *testing.T) { test(t, how) }) })
	}
	running.Wait()
}

// seesAt is sees without the proxy.
func (h *history) seesAt(c Cluster, want ...string) {
	h.t.Helper()
	direct := *h.trial
	direct.w.cluster = c
	direct.sees(want...)
}

// TestAdvisoryRequests resumes a sink after a crash, and a source in the middle of a topic, while the service refuses
// all advisory requests, or one of them.
func TestAdvisoryRequests(t *testing.T) {
	t.Parallel()
	c := oneBroker(t)
	all := slices.Concat(listings, []kmsg.Key{kmsg.DescribeConfigs, kmsg.OffsetForLeaderEpoch, kmsg.OffsetCommit})
	sets := map[string][]kmsg.Key{"all": all}
	if long.All() {
		for _, key := range all {
			sets[key.Name()] = []kmsg.Key{key}
		}
	}
	for name, keys := range sets {
		t.Run(name, func(t *testing.T) {
			eachRefusal(t, func(t *testing.T, how refusal) {
				through, service := hosted(t, c, how, keys...)
				h := newHistory(t, through, topicOf(t, c, 1))
				must(t, h.resume(0))
				h.checkpoint("a", "b")
				h.leaveOpen("x")
				must(t, h.resume(1))
				h.publish("c")
				h.seesAt(c, "a", "b", "c")
				h.leaveOpen("y")
				readBehindFirst(t, through, h.w.topic, "b", "c")
				if service.refused.Load() == 0 {
					t.Error("the service has refused nothing")
				}
			}, byEmptiness)
		})
	}
}

// readBehindFirst reads a topic from its second record to an open transaction, with all advisory requests of a source.
func readBehindFirst(t *testing.T, c Cluster, topic string, want ...string) {
	s := texts(c, topic)
	s.bounded, s.group = true, topic
	must(t, s.Start(t.Context(), operator.Site{}))
	splits, err := s.Splits(t.Context())
	must(t, err)
	from := position{offset: 1, epoch: 0}.encode()
	if long.All() { // the client repeats these for seconds
		_ = s.Committed(t.Context(), 1, []operator.Committed{{Split: splits[0], Offset: from}}) // the engine logs it
		if got := describeBlockers(t.Context(), s.consumer.adviser, []topicPartition{{topic, 0}}); len(got) != 1 {
			t.Errorf("the source waits for %q, want one transaction", got)
		}
	}
	s.bounded = false // the reader need not end
	r, err := s.Open(t.Context(), splits[0], from)
	must(t, err)
	defer r.Close()
	if got := read(t, r.(*reader[string]), len(want)); !slices.Equal(got, want) {
		t.Errorf("read %q, want %q", got, want)
	}
}

// TestNoTransactions follows the remedy for a service that has neither transactions nor idempotence.
func TestNoTransactions(t *testing.T) {
	t.Parallel()
	c := oneBroker(t)
	test := func(t *testing.T, how refusal, key kmsg.Key) {
		through, _ := hosted(t, c, how, key, kmsg.ListTransactions)
		h := newHistory(t, through, topicOf(t, c, 1))
		if err := h.resume(0); !strings.Contains(fmt.Sprint(err), "kafka.AtLeastOnce") {
			t.Fatalf("got %v, want an error that names AtLeastOnce", err)
		}
		h.w.atLeastOnce = true
		must(t, h.resume(0))
		h.publish("a", "b")
		h.seesAt(c, "a", "b")
	}
	eachRefusal(t, func(t *testing.T, how refusal) { test(t, how, kmsg.InitProducerID) })
	test(t, byAbsence, kmsg.EndTxn) // as Event Hubs
	test(t, byClosing, kmsg.FindCoordinator)
}

// TestRefusedCodec checks the errors with which services refuse a compressed batch.
func TestRefusedCodec(t *testing.T) {
	t.Parallel()
	c := oneBroker(t)
	topic := topicOf(t, c, 1)
	codes := []*kerr.Error{kerr.UnsupportedForMessageFormat, kerr.UnsupportedCompressionType, kerr.InvalidRecord}
	for _, code := range codes {
		through, _ := hosted(t, c, byCode(code), kmsg.Produce)
		x := newTrial(t, writing{cluster: through, topic: topic, atLeastOnce: true})
		x.w.compression = kgo.SnappyCompression()
		_, err := writeLarge(t, x.open(x.sink()), 1)
		wantPermanent(t, err, code.Message, "kafka.Compression")
	}
}

// TestRefusedProducerID has a service hand out producer IDs, and refuse all batches. The sink tries once without an ID.
func TestRefusedProducerID(t *testing.T) {
	t.Parallel()
	c := oneBroker(t)
	through, _ := hosted(t, c, byCode(kerr.UnsupportedForMessageFormat), kmsg.Produce)
	x := newTrial(t, writing{cluster: through, topic: topicOf(t, c, 1), atLeastOnce: true})
	s := x.sink()
	for _, isLast := range []bool{false, true} {
		must(t, s.Start(t.Context(), operator.Site{}))
		w := x.open(s)
		id, _, err := w.(*writer[string]).current.client.ProducerID(t.Context())
		must(t, err)
		if _, err = writeLarge(t, w, 1); err == nil || operator.IsPermanent(err) != isLast || (id < 0) != isLast {
			t.Errorf("last attempt %v: producer %d has got %v", isLast, id, err)
		}
	}
}

// TestHiddenLimits writes a large record and a long transaction while the service hides its configuration.
func TestHiddenLimits(t *testing.T) {
	t.Parallel()
	c := oneBroker(t)
	through, service := hosted(t, c, byCode(kerr.InvalidRequest), kmsg.DescribeConfigs)
	h := newHistory(t, through, topicOf(t, c, 1, "max.message.bytes=3000000"))
	h.w.timeout = 2 * defaultTimeout
	wantPermanent(t, h.resume(0), "kafka.Timeout", "transaction.max.timeout.ms")
	h.w.timeout = defaultTimeout

	large := operator.NewPool[string]().Get()
	large.Append(strings.Repeat("x", 2<<20), operator.MinTimestamp)
	must(t, h.resume(0))
	wantPermanent(t, h.out.Write(t.Context(), large), "is assumed to allow", "kafka.MaxMessageBytes")

	must(t, h.resume(0))
	service.isOff.Store(true)
	if err := h.out.Write(t.Context(), large); !operator.IsUnavailable(err) {
		t.Errorf("after a refusal that has passed: got %v, want a restart", err)
	}

	service.isOff.Store(false)
	_, err := h.w.adjust([]WriteOption{MaxMessageBytes(3000000)})
	must(t, err)
	must(t, h.resume(0))
	h.publish(large.Values...)
	h.seesAt(c, large.Values...)
}

// TestRequestSize writes to several partitions. Event Hubs closes the connection after a request that is too large.
func TestRequestSize(t *testing.T) {
	t.Parallel()
	const most, records = 250_000, 40
	c := oneBroker(t)
	gate := proxy.GatedKafka(t, c.Brokers[0], func(request []byte) bool {
		if len(request) > most+requestBytes {
			t.Errorf("a request has %d bytes", len(request))
		}
		return true
	})
	h := newHistory(t, Cluster{Brokers: []string{gate.Address}}, topicOf(t, c, 4))
	h.w.maxMessageBytes = most
	must(t, h.resume(0))
	values := slices.Repeat([]string{strings.Repeat("x", most-100)}, records)
	h.publish(values...)
	h.seesAt(c, values...)
}

// TestUnlistedTransactions checks that a refused listing is not taken for an empty one.
func TestUnlistedTransactions(t *testing.T) {
	t.Parallel()
	c := oneBroker(t)
	h := newHistory(t, c, topicOf(t, c, 1))
	must(t, h.resume(0))
	h.leaveOpen("x")
	for _, key := range []kmsg.Key{kmsg.ListTransactions, kmsg.DescribeTransactions} {
		for _, how := range []refusal{byAbsence, byCode(kerr.InvalidRequest)} {
			through, _ := hosted(t, c, how, key)
			if _, err := through.Transactions(t.Context()); !strings.Contains(fmt.Sprint(err), "run the flow") {
				t.Errorf("%s is %v: got %v, want an error with a remedy", key.Name(), how, err)
			}
		}
	}
	must(t, h.resume(0))
}
