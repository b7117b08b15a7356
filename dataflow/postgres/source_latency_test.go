//go:build linux

package postgres_test

import (
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
)

// TestFeedLatency reads a snapshot, which has no latency, and then changes that were committed while the flow was down.
// They count from their commit, not from the begin of their transaction or the start of the flow.
func TestFeedLatency(t *testing.T) {
	t.Parallel()
	f := newFeedFlow(t, pgtest.New(t, feedItems))
	feedChanges[int, feedItem](f, "items", nil)
	stop := func(lines int) (sum stats.Latencies) {
		job := f.job
		f.awaitThat("changes", func() bool { return len(f.lines("items")) == lines })
		f.stop()
		for _, h := range job.Stats().Latencies() {
			sum = sum.Plus(h)
		}
		return sum
	}
	f.startConsistent()
	if got := stop(2); got.Records() != 0 {
		t.Errorf("%d rows of the snapshot have a latency", got.Records())
	}

	const open, down = 2 * time.Second, time.Second
	began := time.Now()
	f.Exec("INSERT INTO items VALUES (3, 1), (4, 1), (5, 1); SELECT pg_sleep(2)")
	f.Exec("SELECT pg_sleep(1)")
	f.start()
	got := stop(5)
	most := time.Since(began) - open
	if mean := got.Seconds / 3; got.Records() != 3 || mean < down.Seconds() || mean > most.Seconds() {
		t.Errorf("got %d records with a mean of %v s, want 3 with %v to %v", got.Records(), mean, down, most)
	}
}
