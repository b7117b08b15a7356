package kafka

import (
	"context"
	"crypto/rand"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// encodeText encodes a string as the value of a record.
func encodeText(v string, into *Record) error {
	into.Value = []byte(v)
	return nil
}

// A trial is a sink under test.
type trial struct {
	t     *testing.T
	w     writing
	place operator.Place

	isInterim bool // barriers are commits between checkpoints
}

func newTrial(t *testing.T, w writing) *trial {
	place := operator.Place{Flow: "test", State: rand.Text(), Step: "out", Parallelism: 1, Generation: 1}
	return &trial{t: t, w: w, place: place}
}

func (x *trial) sink() *sink[string] { return newSink(x.w, encodeText).(*sink[string]) }

func (x *trial) open(s *sink[string]) dataflow.Writer[string] {
	x.t.Helper()
	w, err := s.Open(x.t.Context(), x.place)
	if err != nil {
		x.t.Fatal(err)
	}
	return w
}

func (x *trial) write(w dataflow.Writer[string], values ...string) {
	x.t.Helper()
	b := operator.NewPool[string]().Get()
	for _, v := range values {
		b.Append(v, operator.MinTimestamp)
	}
	if err := w.Write(x.t.Context(), b); err != nil {
		x.t.Fatal(err)
	}
}

// persist writes a transaction and returns its token.
func (x *trial) persist(w dataflow.Writer[string], checkpoint uint64, values ...string) []byte {
	x.t.Helper()
	x.write(w, values...)
	p, err := w.(operator.BarrierPreparer).PrepareAt(operator.Barrier{Checkpoint: checkpoint, Interim: x.isInterim})
	if err != nil {
		x.t.Fatal(err)
	}
	token, err := p.Persist(x.t.Context())
	if err != nil {
		x.t.Fatal(err)
	}
	return token
}

func (x *trial) commit(s *sink[string], token []byte) {
	x.t.Helper()
	if err := s.Commit(x.t.Context(), token); err != nil {
		x.t.Fatal(err)
	}
}

// sees checks the records that consumers of committed records see.
func (x *trial) sees(want ...string) {
	x.t.Helper()
	got, err := visible(x.t, x.w.cluster, x.w.topic)
	if err != nil {
		x.t.Fatal(err)
	}
	if !slices.Equal(got, want) {
		x.t.Errorf("the topic has %q, want %q", got, want)
	}
}

// expire waits until the broker has aborted all transactions of the trial.
func (x *trial) expire() {
	x.t.Helper()
	prefix := x.w.cluster.prefix() + stepPath(x.place.State, x.place.Step)
	own := func(id string) bool { return strings.HasPrefix(id, prefix) }
	poll(func() bool { return !slices.ContainsFunc(open(x.t, x.w.cluster), own) })
}

// open returns the IDs of open transactions, of any test.
func open(t *testing.T, c Cluster) []string {
	t.Helper()
	admin, err := newAdmin(c)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	listed, err := admin.ListTransactions(t.Context(), nil, []string{"Ongoing", "PrepareAbort", "PrepareCommit"})
	if err != nil {
		t.Fatal(err)
	}
	return listed.TransactionalIDs()
}

// TestHeal commits transactions that the broker has aborted. Their records are written again, once.
func TestHeal(t *testing.T) {
	c := brokers(t)
	x := newTrial(t, writing{cluster: c, topic: topicOf(t, c, 1), timeout: time.Second, heal: 1 << 20})
	w := x.open(x.sink())
	first := x.persist(w, 7, "a", "b")
	second := x.persist(w, 8, "c") // checkpoint 7 was given up, so 8 has both
	x.expire()
	x.sees()

	x.commit(x.sink(), first)
	x.sees("a", "b")
	for range 2 { // later runs that begin with the same checkpoint
		s := x.sink()
		x.commit(s, first)
		x.commit(s, second)
		x.sees("a", "b", "c")
	}
	recovery := operator.Recovery{State: x.place.State, Step: x.place.Step, Restored: 8, Kept: []uint64{8}}
	if err := x.sink().Recover(t.Context(), recovery); err != nil {
		t.Fatal(err)
	}
	s := x.sink()
	x.commit(s, first)
	x.commit(s, second)
	x.sees("a", "b", "c")
}

// TestLostTransaction commits a transaction that the broker has aborted, and whose records were too
// large to keep. The error contains the number of lost records.
func TestLostTransaction(t *testing.T) {
	c := brokers(t)
	x := newTrial(t, writing{cluster: c, topic: topicOf(t, c, 1), timeout: time.Second, heal: 200})
	token := x.persist(x.open(x.sink()), 7, "a", "b", "c")
	x.expire()
	err := x.sink().Commit(t.Context(), token)
	if !operator.IsPermanent(err) || !strings.Contains(fmt.Sprint(err), "3 records of checkpoint 7 are lost") {
		t.Errorf("Commit: got %v, want an error that says how many records are lost", err)
	}
}

// TestHealInOrder heals a transaction while a later one of the same writer is open. The later
// records must not become visible before the healed ones.
func TestHealInOrder(t *testing.T) {
	c := brokers(t)
	x := newTrial(t, writing{cluster: c, topic: topicOf(t, c, 1), timeout: time.Minute, heal: 1 << 20})
	w := x.open(x.sink())
	first := x.persist(w, 7, "a", "b")
	second := x.persist(w, 8, "c")
	options, err := c.options()
	if err != nil {
		t.Fatal(err)
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	k, err := parseToken(first)
	if err != nil {
		t.Fatal(err)
	}
	if err := endTransaction(t.Context(), client, k, false); err != nil {
		t.Fatal(err)
	}

	x.commit(x.sink(), first) // a run that is killed after it
	s := x.sink()
	x.commit(s, first)
	x.commit(s, second)
	x.sees("a", "b", "c")
}

// TestHealers heals a transaction in several processes at the same time, which are interrupted at
// any point. Its records must be visible once.
func TestHealers(t *testing.T) {
	c := brokers(t)
	x := newTrial(t, writing{cluster: c, topic: topicOf(t, c, 1), timeout: time.Second, heal: 1 << 20})
	var want []string
	for i := range 200 {
		want = append(want, fmt.Sprint(i))
	}
	token := x.persist(x.open(x.sink()), 7, want...)
	x.expire()

	x.w.timeout = time.Minute // nothing but the healers themselves may abort their transactions
	done := make(chan error)
	const healers = 4
	for i := range healers {
		go func() {
			for n := 1; ; n++ {
				ctx, cancel := context.WithTimeout(t.Context(), time.Duration(n*(i+1))*5*time.Millisecond)
				err := newSink(x.w, encodeText).Commit(ctx, token)
				cancel()
				if err == nil || operator.IsPermanent(err) {
					done <- err
					return
				}
			}
		}()
	}
	for range healers {
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	x.sees(want...)
}

// TestTrail finds the end of a transaction among the records that follow it.
func TestTrail(t *testing.T) {
	const mine, successor, other = 5, 6, 7
	end := func(producer int64, kind kmsg.ControlRecordKeyType) *kgo.Record {
		key := kmsg.ControlRecordKey{Type: kind}
		attrs := kgo.NewRecordAttrs(kgo.RecordAttrsOpts{Transactional: true, Control: true})
		return &kgo.Record{ProducerID: producer, Key: key.AppendTo(nil), Attrs: attrs}
	}
	abort := func(producer int64) *kgo.Record { return end(producer, kmsg.ControlRecordKeyTypeAbort) }
	commit := func(producer int64) *kgo.Record { return end(producer, kmsg.ControlRecordKeyTypeCommit) }
	data := func(producer int64, healed string) *kgo.Record {
		mark := kgo.RecordHeader{Key: healedHeader, Value: []byte(healed)}
		return &kgo.Record{ProducerID: producer, Headers: []kgo.RecordHeader{mark}}
	}
	for _, c := range []struct {
		name    string
		records []*kgo.Record
		want    ending
	}{
		{"nothing", nil, endUnknown},
		{"others", []*kgo.Record{data(mine, ""), commit(other), abort(other)}, endUnknown},
		{"committed", []*kgo.Record{data(mine, ""), abort(other), commit(mine), abort(mine)}, endCommitted},
		{"aborted", []*kgo.Record{abort(mine), commit(other)}, endAborted},
		{"healing was interrupted", []*kgo.Record{abort(mine), data(mine, ""), abort(mine)}, endAborted},
		{"healed", []*kgo.Record{abort(mine), data(mine, ""), abort(mine), data(mine, ""), commit(mine)}, endHealed},
		{"healed by a producer that the broker has forgotten",
			[]*kgo.Record{abort(mine), data(successor, "id"), commit(other), commit(successor)}, endHealed},
		{"another one was healed", []*kgo.Record{abort(mine), data(successor, "id2"), commit(successor)}, endAborted},
	} {
		trail := endingFinder{
			token: token{ID: "id", Producer: mine, kept: make([]*kgo.Record, 1)}, producers: []int64{mine},
		}
		for _, r := range c.records {
			if trail.add(r) {
				break
			}
		}
		if trail.end != c.want {
			t.Errorf("%s: got %d, want %d", c.name, trail.end, c.want)
		}
	}
}

// TestToken encodes tokens and reads them back, whole and cut.
func TestToken(t *testing.T) {
	at := time.UnixMilli(1700000000123)
	k := token{ID: "flyball/s/out/1/0/3", Producer: 8, Epoch: 2, Checkpoint: 7, Records: 4, Last: place{"b", 1, 9}}
	k.kept = []*kgo.Record{
		{Topic: "a", Partition: 3, Timestamp: at, Key: []byte("k"), Value: []byte("v\n")},
		{Topic: "a", Partition: 2, Timestamp: at, Key: []byte{}, Value: nil},
		{Topic: "b", Timestamp: time.UnixMilli(-5), Value: []byte{}},
		{Topic: "b", Partition: 1, Timestamp: at, Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("x")}, {}}},
	}
	b, err := k.encode()
	if err != nil {
		t.Fatal(err)
	}
	got, err := parseToken(b)
	if err != nil || !reflect.DeepEqual(got, k) {
		t.Errorf("got %+v, %v\nwant %+v", got, err, k)
	}
	head := strings.IndexByte(string(b), '\n') + 1
	for n := range b {
		if got, err := parseToken(b[:n]); err == nil && (n < head-1 || len(got.kept) > 0) {
			t.Errorf("the first %d of %d bytes are a token", n, len(b))
		}
	}
	if writer := k.writer(); writer != "flyball/s/out/1/0/" {
		t.Errorf("writer %q", writer)
	}
}
