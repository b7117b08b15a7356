package kafka

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestSweep plays drawn histories of attempts against a map of epochs. Attempts fail before and during their sweep,
// change their parallelism, and move to hosts that know nothing. A complete sweep must leave no producer unfenced, and
// its cost must not grow with the history.
func TestSweep(t *testing.T) {
	for seed := range uint64(long.Cases(4, 8, 200)) {
		r := rand.New(rand.NewPCG(seed, 0))
		epochs, live := map[string]int{}, map[string]bool{}
		prefix, generation, latest, stale := "a/", seed%2<<attemptBits, "", ""
		for range 60 {
			if seed%2 == 1 && r.IntN(4) == 0 { // in a cluster
				generation = (generation>>attemptBits + 1 + r.Uint64N(2)) << attemptBits
			}
			generation += 1 + r.Uint64N(2)*r.Uint64N(3*sweepGap)
			known := []string{"", stale, latest}[r.IntN(3)]
			if known == latest && r.IntN(4) == 0 {
				prefix = fmt.Sprint(generation, "/")
			}

			for _, budget := range []int{r.IntN(100), 3000}[r.IntN(2):] { // the first sweep is killed
				generation++
				s := sweep{prefix: prefix, path: "state/out/", present: generation}
				isLast := budget == 3000
				s.fence = func(id string) (int, error) {
					if g, ok := generationOf(id, s.path); ok && g >= generation {
						t.Fatalf("seed %d: generation %d has fenced %s", seed, generation, id)
					}
					if budget--; budget < 0 {
						return 0, errors.New("too many requests")
					}
					delete(live, id)
					epochs[id]++
					return epochs[id] - 1, nil
				}
				s.learn(known)
				if err := s.run(); isLast && (err != nil || len(live) > 0) {
					t.Fatalf("seed %d: generation %d has left %d producers: %v", seed, generation, len(live), err)
				}
			}

			stale = latest
			for subtask := range 1 + r.IntN(2*sweepGap) {
				if subtask%3 == 1 {
					continue // its writer was not open yet
				}
				for n := range 1 + r.IntN(2*sweepGap) {
					latest = fmt.Sprintf("%sstate/out/%d/%d/%d", prefix, generation, subtask, n)
					epochs[latest]++
					live[latest] = true
				}
			}
		}
	}
}

// TestFencingWithoutListing crashes a sink with many writers at a service that lists no transactions, and changes
// something before it resumes.
func TestFencingWithoutListing(t *testing.T) {
	t.Parallel()
	c := oneBroker(t)
	through, _ := hosted(t, c, byAbsence, listings...)
	for name, change := range map[string]func(*history){
		"prefix":        func(h *history) { h.w.cluster.TransactionPrefix = "shop." },
		"at least once": func(h *history) { h.w.atLeastOnce = true },
		"host":          func(h *history) { h.dir, h.place.Generation = t.TempDir(), 2<<attemptBits },
		"name":          func(h *history) { h.dir, h.place.Step, h.w.aliases = t.TempDir(), "new", []string{"out"} },
	} {
		t.Run(name, func(t *testing.T) {
			h := newHistory(t, through, topicOf(t, c, 1))
			must(t, h.resume(0))
			h.publish("a")
			h.checkpoint() // without a token
			for h.place.Subtask = 1; h.place.Subtask < 4; h.place.Subtask++ {
				h.out = h.open(h.s)
				h.leaveOpen("x")
			}
			zombie := h.out

			h.place.Subtask = 0
			change(h)
			must(t, h.resume(2))
			if _, err := writeLarge(t, zombie, 1); err == nil {
				t.Error("a writer of the earlier attempt can still write")
			}
			h.publish("b")
			h.seesAt(c, "a", "b")
		})
	}
}

// TestLostWithoutListing resumes from a checkpoint whose transaction was aborted.
func TestLostWithoutListing(t *testing.T) {
	t.Parallel()
	c := oneBroker(t)
	through, _ := hosted(t, c, byAbsence, listings...)
	h := newHistory(t, through, topicOf(t, c, 1))
	must(t, h.resume(0))
	h.checkpoint("a", "b")
	abort(t, c, h.w.topic)
	wantPermanent(t, h.resume(1), "2 records of checkpoint 1 are lost")
}

// TestLeftovers checks the warning for a transaction that a sweep has missed.
func TestLeftovers(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	h := newHistory(t, c, topicOf(t, c, 1))
	must(t, h.resume(0))
	h.leaveOpen("x")
	shown := newConsole()
	report := func(x operator.Trouble) func() { return shown.site().Wait(x.What) }
	watchLeftovers(t.Context(), site{operator.Site{Report: report}}, c.Topic(h.w.topic), 0)
	if what := shown.until(t, "transaction"); !strings.Contains(what, h.w.topic) {
		t.Errorf("got the warning %q, want one with the topic", what)
	}
	abort(t, c, h.w.topic)
	shown.until(t, "")
}
