package feed

import (
	"context"

	"github.com/flyball-stream/flyball/actors/message"
)

// maxKeyReads is the number of watched keys whose first rows a feed reads at the same time.
const maxKeyReads = 8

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
