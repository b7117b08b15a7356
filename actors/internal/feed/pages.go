package feed

import (
	"context"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/message"
)

// maxKeyReads is the number of watched keys whose first rows a feed reads at the same time.
const maxKeyReads = 8

// A rest makes a feed pause between pages for as long as these have taken. Without pauses, a listing and its task would
// hand a CPU back and forth, and commits would wait for the scheduler to preempt them.
type rest struct {
	owed  time.Duration
	since int64 // monotonic time at which the latest page has ended
}

const (
	// minRest is the shortest pause. Timers are not much more exact.
	minRest = time.Millisecond
	// maxRest is the longest pause for a page, whose time may have passed in the mailbox of its task.
	maxRest = 5 * time.Millisecond
)

// begin makes the pause that is due before a page. The caller calls end after the page.
func (r *rest) begin(ctx context.Context, c env.Clock) (end func()) {
	if r.owed = max(0, r.owed-time.Duration(c.Mono()-r.since)); r.owed >= minRest {
		env.Wait(ctx, r.owed)
		r.owed = 0
	}
	began := c.Mono()
	return func() {
		r.since = c.Mono()
		r.owed += min(maxRest, time.Duration(r.since-began))
	}
}

// A listing reads the rows of a topic from its tasks, one page after the other.
type listing struct {
	topic  *topic
	source int    // that has the next page of the whole table
	from   uint64 // the place of that page
}

// A page has rows as a commit has them.
type page struct {
	commit          uint64
	chunks          []*Changes
	isFirst, isLast bool
}

// next returns the next page. It returns nil if ctx or the task's subscription has ended, and may then be called again.
func (l *listing) next(ctx context.Context) *page {
	f, key := l.topic.feed, l.topic.key
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(f.ctx, cancel)()
	turns := f.pageTurn
	if key != nil {
		l.source, turns = f.ownerOf(key), f.keyTurns
	}
	select {
	case turns <- struct{}{}:
		defer func() { <-turns }()
	case <-ctx.Done():
		return nil
	}
	if key == nil {
		defer f.rest.begin(ctx, f.hub.clock)()
	}

	s := f.sources[l.source]
	f.hub.mu.Lock()
	q := message.ReadPage{
		Subscription: s.Subscription, Interest: f.interestIn(l.source), Key: key, From: l.from, Limit: f.hub.pageBytes(),
	}
	f.hub.mu.Unlock()
	answer, _ := f.hub.job.Ask(ctx, s.host, q) // a host that is lost ends the attempt
	a, _ := answer.(message.Page)
	if !a.IsAnswered {
		return nil
	}

	p := &page{commit: a.Checkpoint, isFirst: key != nil || l.source == 0 && l.from == 0}
	if l.from = a.Next; l.from == 0 {
		l.source++
	}
	p.isLast = key != nil || l.source == len(f.sources)
	p.chunks, _ = encode(f.step.Served, a.Rows)
	return p
}
