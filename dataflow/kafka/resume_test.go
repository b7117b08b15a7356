package kafka

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A history is a trial with a state directory, in which attempts follow one another as in the engine.
type history struct {
	*trial
	consent   operator.Consent
	dir, host string
	tokens    map[uint64][]byte // by checkpoint
	kept      []uint64
	s         *sink[string]
	out       dataflow.Writer[string]
	refusal   error // of the check before the latest start
}

func newHistory(t *testing.T, c Cluster, topic string) *history {
	x := newTrial(t, writing{cluster: c, topic: topic, timeout: time.Minute})
	return &history{trial: x, dir: t.TempDir(), tokens: map[uint64][]byte{}}
}

// resume begins an attempt from a checkpoint.
func (h *history) resume(from uint64) error {
	h.place.Generation++
	h.s = h.sink()
	h.refusal = h.s.Check(h.t.Context(), operator.Trial{
		Generation: h.place.Generation, Restored: from, Kept: h.kept, Host: h.host, Consent: h.consent,
		Dir: func(string) string { return h.dir },
	})
	err := h.s.Start(h.t.Context(), operator.Site{
		Generation: h.place.Generation, Restored: from, Kept: slices.Clone(h.kept), Host: h.host,
		Dir: func() (string, error) { return h.dir, nil },
	})
	r := operator.Recovery{State: h.place.State, Step: h.place.Step, Restored: from, Kept: h.kept, Consent: h.consent}
	if token := h.tokens[from]; token != nil {
		r.Tokens = [][]byte{token}
	}
	commit := func(ctx context.Context, _ operator.Recovery) error { return h.s.Commit(ctx, h.tokens[from]) }
	for _, step := range []func(context.Context, operator.Recovery) error{h.s.Claim, commit, h.s.Recover} {
		if err == nil {
			err = step(h.t.Context(), r)
		}
	}
	if err == nil {
		must(h.t, h.refusal)
		h.out = h.open(h.s)
	}
	return err
}

// checkpoint writes values and makes the next checkpoint durable, but does not commit it.
func (h *history) checkpoint(values ...string) []byte {
	h.t.Helper()
	n := latestOf(h.kept) + 1
	h.kept = append(h.kept, n)
	if len(values) > 0 {
		h.tokens[n] = h.persist(h.out, n, values...)
	}
	return h.tokens[n]
}

// publish is checkpoint with the commit.
func (h *history) publish(values ...string) { h.commit(h.s, h.checkpoint(values...)) }

// leaveOpen writes a value that reaches the broker and no checkpoint.
func (h *history) leaveOpen(value string) {
	h.write(h.out, value)
	must(h.t, h.out.(*writer[string]).current.client.Flush(h.t.Context()))
}

// fence aborts the transaction with an ID.
func (h *history) fence(id string) {
	_, err := h.s.fence(h.t.Context(), producer(h.t, h.w.cluster), id)
	must(h.t, err)
}

// deleteRecords lets the records of partition 0 before an offset expire.
func deleteRecords(t *testing.T, c Cluster, topic string, before int64) {
	t.Helper()
	var until kadm.Offsets
	until.AddOffset(topic, 0, before, -1)
	deleted, err := adminOf(t, c).DeleteRecords(t.Context(), until)
	must(t, err)
	must(t, deleted.Error())
}

// TestResumeAfterRetention resumes from a checkpoint whose commit neither the coordinator nor the topic
// shows any more.
func TestResumeAfterRetention(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	h := newHistory(t, c, topicOf(t, c, 1))
	must(t, h.resume(0))
	h.publish("a")
	h.sees("a")
	must(t, h.resume(1)) // it fences the producer
	deleteRecords(t, c, h.w.topic, 2)

	notes := h.dir
	h.dir = t.TempDir() // as on another host
	wantPermanent(t, h.resume(1), "cannot tell whether 1 records of checkpoint 1 were committed")
	h.dir = notes
	must(t, h.resume(1))
	h.publish("b")
	h.sees("b")
}

// TestGoBack resumes from an earlier checkpoint, and follows each remedy of the refusal.
func TestGoBack(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	for _, host := range []string{"", "one of several"} {
		old, fresh := topicOf(t, c, 1), topicOf(t, c, 1)
		h := newHistory(t, c, old)
		h.host = host
		must(t, h.resume(0))
		h.publish("a")
		h.publish("b")
		h.publish("c")
		h.sees("a", "b", "c")
		h.leaveOpen("x") // the producer of checkpoint 1 may have another transaction by now
		wantPermanent(t, h.resume(1), old, "write to a new topic", "-from 1 -allow-repeats")

		h.w.topic = fresh
		must(t, h.resume(1))
		h.leaveOpen("b") // the attempt fails before its first checkpoint
		must(t, h.resume(1))
		h.publish("b")
		h.sees("b")
		wantPermanent(t, h.resume(1), fresh)
		wantPermanent(t, h.refusal, fresh)

		h.w.topic, h.w.cluster.RepeatFrom = old, 2
		wantPermanent(t, h.resume(1), old)
		h.w.cluster.RepeatFrom = 1
		must(t, h.resume(1))
		h.publish("b")
		h.sees("a", "b", "c", "b")

		h.w.cluster.RepeatFrom, h.consent.Repeats = 0, true
		must(t, h.resume(1))
		must(t, h.refusal)
		h.publish("b")
		h.sees("a", "b", "c", "b", "b")
	}
}

// TestGoBackUntouched resumes from an earlier checkpoint with topics that have records, but none of
// later checkpoints. Only a ledger without gaps can show that.
func TestGoBackUntouched(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	own, other := topicOf(t, c, 1), topicOf(t, c, 1)
	write(t, producer(t, c), numbers(other, 0, 1, 1))
	h := newHistory(t, c, own)
	must(t, h.resume(0))
	h.publish("a")
	h.checkpoint()
	must(t, h.resume(1))
	h.publish("b")
	h.sees("a", "b")

	h.w.topic = other
	must(t, h.resume(1))
	h.place.Generation++ // an attempt elsewhere, or of an older program
	wantPermanent(t, h.resume(1), other)
}

// TestLeaveTransactions changes a sink to AtLeastOnce, or to another prefix, after a crash. The
// checkpoint's transaction is committed, and the open one does not hide later records.
func TestLeaveTransactions(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	for _, change := range []func(*writing){
		func(w *writing) { w.atLeastOnce = true }, func(w *writing) { w.cluster.TransactionPrefix = "shop." },
	} {
		h := newHistory(t, c, topicOf(t, c, 1))
		must(t, h.resume(0))
		h.checkpoint("a")
		h.leaveOpen("x")
		change(&h.w)
		must(t, h.resume(1))
		h.publish("b")
		h.sees("a", "b")
	}
}

// TestPrefix writes as a user who may use only the transactional IDs of one team.
func TestPrefix(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic := topicOf(t, c, 1)
	user, prefix := topic, topic+"."
	for _, acl := range []*kadm.ACLBuilder{
		kadm.NewACLs().Topics(topic).ResourcePatternType(kmsg.ACLResourcePatternTypeLiteral),
		kadm.NewACLs().TransactionalIDs(prefix).ResourcePatternType(kmsg.ACLResourcePatternTypePrefixed),
	} {
		grantACL(t, c, acl.Allow("User:"+user).AllowHosts().Operations(kadm.OpAll))
	}
	h := newHistory(t, listener(t, c, userListener).as(t, "OAUTHBEARER", "", unsignedToken(user)), topic)
	wantPermanent(t, h.resume(0), `"flyball/"`, "-kafka-transaction-prefix")

	h.w.cluster.TransactionPrefix = prefix
	must(t, h.resume(0))
	token := h.checkpoint("a")
	open, err := h.w.cluster.Transactions(t.Context())
	if want := fmt.Sprint(prefix, h.place.State, "/out/3/0/0"); err != nil || len(open) != 1 || open[0].ID != want ||
		open[0].State != h.place.State || open[0].Step != "out" {
		t.Errorf("open transactions: %+v, %v; want %s", open, err, want)
	}
	h.commit(h.s, token)
	h.w.cluster = c
	h.sees("a")
}
