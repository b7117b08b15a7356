package kafka

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Polls returns true: the clock can advance the event time of a topic.
func (r *reading) Polls() bool { return true }

// A knownEnd is the end that a partition had at some time, or later. It includes open transactions, because their
// records may have any time since their start.
type knownEnd struct {
	offset int64
	at     time.Time // zero if there is no end to report
}

// errReachedEnd says that the reader has read all records before the feed's knownEnd.
var errReachedEnd = errors.New("the partition is at its end")

// poll asks for the ends of the partitions, from the first request of a reader until the consumer ends.
func (c *consumer) poll() {
	select {
	case <-c.pollRequests:
	case <-c.ctx.Done():
	}
	every(c.ctx, operator.PollInterval, c.pollEnds)
}

// every calls f at once, and then after each interval until ctx ends.
func every(ctx context.Context, interval time.Duration, f func()) {
	next := time.NewTicker(interval)
	defer next.Stop()
	for ctx.Err() == nil {
		f()
		select {
		case <-next.C:
		case <-ctx.Done():
		}
	}
}

func (c *consumer) requestPolls() { notify(c.pollRequests) }

// pollEnds tells the feeds their ends. Those whose broker does not answer learn nothing, and the outage reports it.
func (c *consumer) pollEnds() {
	c.mu.Lock()
	feeds := maps.Clone(c.feeds)
	c.mu.Unlock()
	topics := map[string]bool{}
	for p := range feeds {
		topics[p.topic] = true
	}
	if len(topics) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(c.ctx, answerTime)
	defer cancel()
	began := time.Now()
	ends, _ := c.admin.ListEndOffsets(ctx, slices.Collect(maps.Keys(topics))...) // has the answers of the other brokers
	for p, f := range feeds {
		if end, ok := ends.Lookup(p.topic, p.number); ok && end.Err == nil && end.Offset >= 0 {
			f.noteEnd(knownEnd{end.Offset, began})
		}
	}
}

func (f *feed) noteEnd(end knownEnd) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.end = end
	f.signal()
}

// hasReachedEnd reports whether there is an end to report. The caller holds the lock.
func (f *feed) hasReachedEnd() bool {
	return !f.end.at.IsZero() && max(f.nextOffset, f.gapEnd) >= f.end.offset
}

// reportEnd calls report with the time of the known end, if the reader has come so far.
func (f *feed) reportEnd(report func(time.Time)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.hasReachedEnd() {
		report(f.end.at)
		f.end = knownEnd{}
	}
}
