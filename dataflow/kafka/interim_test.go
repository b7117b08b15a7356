package kafka

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
)

func TestCommitCost(t *testing.T) {
	for want, opts := range map[operator.CommitCost][]WriteOption{
		operator.Cheap:    nil,
		operator.KeptOpen: {AtLeastOnce()},
		operator.Costly:   {CommitAtCheckpoints(), AtLeastOnce()},
	} {
		var w writing
		if _, err := w.adjust(opts); err != nil || w.CommitCost() != want {
			t.Errorf("got cost %v, %v; want %v", w.CommitCost(), err, want)
		}
	}
}

// interimHistory returns a history of commits between checkpoints, on a new topic.
func interimHistory(t *testing.T) *history {
	c := brokers(t)
	h := newHistory(t, c, topicOf(t, c, 1))
	h.isInterim = true
	return h
}

// TestManyCommits checks that commits leave the ledger's file alone, and add no producers and no files.
func TestManyCommits(t *testing.T) {
	t.Parallel()
	h := interimHistory(t)
	must(t, h.resume(0))
	var want []string
	footprintAfter := func(commits int) string {
		for range commits {
			want = append(want, fmt.Sprint(len(want)))
			h.publish(want[len(want)-1])
		}
		listed, err := listTransactions(t.Context(), h.w.cluster, ".*"+h.place.State+".*")
		must(t, err)
		producers := map[string]int64{}
		for id, l := range listed {
			if strings.Contains(id, h.place.State) {
				producers[id] = l.ProducerID
			}
		}
		files, err := os.ReadDir(h.dir)
		must(t, err)
		notes, err := os.ReadFile(filepath.Join(h.dir, "ledger.json"))
		must(t, err)
		return fmt.Sprint(producers, files, string(notes), len(h.s.prepared), len(h.s.ledger.entries.Committed))
	}
	if early, late := footprintAfter(10), footprintAfter(long.Cases(20, 100, 5000)); early != late {
		t.Errorf("the sink had\n%s\nand now has\n%s", early, late)
	}
	h.sees(want...)
}

// TestResumeFromInterim resumes from a commit that the brokers have forgotten, and tries to go back before it.
func TestResumeFromInterim(t *testing.T) {
	t.Parallel()
	h := interimHistory(t)
	must(t, h.resume(0))
	h.publish("a")
	h.publish("b")
	h.sees("a", "b")
	k, err := parseToken(h.tokens[2])
	must(t, err)
	h.fence(k.ID)
	wantPermanent(t, h.resume(1), "-from 1 -allow-repeats")

	deleteRecords(t, h.w.cluster, h.w.topic, 4)
	must(t, h.resume(2))
	h.publish("c")
	h.sees("c")
}

// abort ends a transaction as its timeout does.
func (h *history) abort(token []byte) {
	h.t.Helper()
	k, err := parseToken(token)
	must(h.t, err)
	h.fence(k.ID)
}

// TestHealByDefault lets transactions time out without the option Heal.
func TestHealByDefault(t *testing.T) {
	t.Parallel()
	h := interimHistory(t)
	must(t, h.resume(0))
	h.abort(h.checkpoint("a", "b"))
	must(t, h.resume(1))
	h.sees("a", "b")

	h.isInterim = false
	h.abort(h.checkpoint("c"))
	wantPermanent(t, h.resume(2), "1 records of checkpoint 2 are lost")
}

// lastEpoch is the highest epoch of a transaction. At its end, the broker assigns another producer ID.
const lastEpoch = math.MaxInt16 - 1

// exhaustEpochs makes the first transaction of the next attempt have lastEpoch.
func (h *history) exhaustEpochs() {
	client, next := producer(h.t, h.w.cluster), h.place
	next.Generation++
	q := kmsg.NewPtrInitProducerIDRequest()
	q.TransactionalID, q.TransactionTimeoutMillis = new(transactionID(h.w.cluster.prefix(), next, 0)), 60_000
	for epoch := int16(0); epoch < lastEpoch-2; { // Recover and the writer take one each
		answer, err := q.RequestWith(h.t.Context(), client)
		must(h.t, err)
		must(h.t, kerr.ErrorForCode(answer.ErrorCode))
		epoch = answer.ProducerEpoch
	}
}

// TestLastEpoch abandons an attempt at each step of the transaction that exhausts a producer's epochs. Since
// Kafka 4.0 each transaction takes an epoch.
func TestLastEpoch(t *testing.T) {
	long.Only(t)
	restart := func(h *history) {
		for range 2 { // the second finds the producer fenced
			h.dir = h.t.TempDir() // only the brokers know what is committed
			must(h.t, h.resume(latestOf(h.kept)))
		}
	}
	for name, finish := range map[string]func(h *history, token []byte){
		"running": func(h *history, token []byte) { h.commit(h.s, token) },
		"open": func(h *history, _ []byte) {
			h.kept = nil
			restart(h)
			h.publish("last")
		},
		"durable": func(h *history, _ []byte) { restart(h) },
		"committed": func(h *history, token []byte) {
			h.commit(h.s, token)
			restart(h)
		},
		"aborted": func(h *history, token []byte) {
			h.abort(token)
			restart(h)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := interimHistory(t)
			h.exhaustEpochs()
			must(t, h.resume(0))
			token := h.checkpoint("last")
			if k, err := parseToken(token); err != nil || k.Epoch != lastEpoch {
				t.Fatalf("got epoch %d, %v; want %d", k.Epoch, err, lastEpoch)
			}
			finish(h, token)

			want := []string{"last"}
			for i := range 10 { // each producer has another turn
				want = append(want, fmt.Sprint(i))
				h.publish(fmt.Sprint(i))
			}
			restart(h)
			h.sees(want...)
		})
	}
}
