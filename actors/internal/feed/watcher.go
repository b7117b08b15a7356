package feed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
)

const (
	// Patience is how long a watcher waits for a job that starts, restarts or moves keys.
	Patience = 5 * time.Second
	// Heartbeat is the time after which [Watcher.Next] returns without updates.
	Heartbeat = 5 * time.Second
	// maxOverruns is how often in a row a commit may be too large before a watcher has read all rows.
	maxOverruns = 3
	// writeBytes is the size of the changes that Next returns at a time.
	writeBytes = 8 << 10
	// endPause is the time between two looks at whether the run has ended.
	endPause = 100 * time.Millisecond
)

// A Watcher is the stream of one client. One goroutine at a time may use it.
type Watcher struct {
	Request
	hub  *Hub
	wake chan struct{}

	listing  listing
	page     *page // that waits for its place in the stream, or nil
	isNew    bool  // the client has got nothing of the topic
	isMarked bool  // it has got all pages
	overruns int

	// The lock of the hub guards the other fields.
	topic           *topic // nil between two, and at the end
	cursor, granted int    // the entries between them may be read
	awaited         uint64 // the commit of the page, if the feed has yet to reach it
	isIdle          bool   // it has read all that was granted
	isDue           bool   // see [pacer]
	isListing       bool
	err             error // why it was cut off
}

// unread returns the bytes that the topic keeps for the watcher. The caller holds the lock.
func (w *Watcher) unread() int { return w.topic.bytesFrom(w.cursor) }

// awaitsTurn reports whether the watcher waits for no more than one commit. It is then not slow, however large that is.
// The caller holds the lock.
func (w *Watcher) awaitsTurn() bool {
	t := w.topic
	return w.cursor == t.next() || w.isIdle && t.entry(w.cursor).commit == t.entry(t.next()-1).commit
}

// join starts the stream again, on a topic whose feed is open.
func (w *Watcher) join(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	if ended := w.Ended(); ended != nil {
		return fmt.Errorf("%w: %w", ErrNoAnswer, ended)
	}
	t, err := w.hub.attach(w)
	if err != nil {
		return err
	}
	w.listing, w.page, w.isNew, w.isMarked = listing{topic: t}, nil, true, false
	for ctx.Err() == nil {
		if receive(ctx, t.feed.opened, endPause) {
			return nil
		}
		if ended := w.Ended(); ended != nil {
			return fmt.Errorf("%w: %w", ErrNoAnswer, ended)
		}
	}
	w.hub.mu.Lock()
	defer w.hub.mu.Unlock()
	return NoAnswer(t.feed.obstacle, w.TakesNoCheckpoints)
}

// receive waits for a channel, and reports false if ctx ends or some time passes first.
func receive(ctx context.Context, c <-chan struct{}, d time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	select {
	case <-c:
		return true
	case <-ctx.Done():
		return false
	}
}

// Next waits for some updates. It returns none after [Heartbeat], so that the caller can keep its connection alive.
// When ctx has ended, it still returns the changes that have arrived, and then the error of ctx.
//
// While the job restarts, Next waits for up to [Patience], and the stream then starts again. Any error ends the stream.
func (w *Watcher) Next(ctx context.Context) ([]Update, error) {
	updates, err := w.take(ctx.Err() != nil)
	if len(updates) > 0 {
		return updates, nil
	}
	waiting, cancel := context.WithTimeout(ctx, Heartbeat)
	defer cancel()
	for isLast := false; len(updates) == 0; updates, err = w.take(ctx.Err() != nil) {
		switch {
		case errors.Is(err, ErrLimit):
			return nil, err
		case isLast:
			return nil, ctx.Err()
		case waiting.Err() != nil:
			isLast = true
		case err != nil:
			if err := w.restart(ctx, err); err != nil {
				return nil, cmp.Or(ctx.Err(), err)
			}
		case w.page == nil && !w.isMarked:
			w.readPage(waiting)
		default:
			select {
			case <-w.wake:
			case <-waiting.Done():
			}
		}
	}
	return updates, nil
}

// restart joins another topic after the watcher's own has ended for a reason.
func (w *Watcher) restart(ctx context.Context, why error) error {
	if !errors.Is(why, errTooLarge) {
		w.overruns = 0
	} else if err := w.countOverrun(); err != nil {
		return err
	}
	return w.join(ctx)
}

// countOverrun counts a commit that was too large. It returns an error if too many have come before the mark.
func (w *Watcher) countOverrun() error {
	w.overruns++
	if w.isMarked {
		w.overruns = 0
	}
	h := w.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	err := errLargeCommits(h.job.Limits().Commit / max(1, len(h.feeds)))
	if w.overruns == maxOverruns {
		h.cutOff(w, RefusedWatchers, err)
		return err
	}
	h.report(w, RestartedWatchers, err)
	return nil
}

// readPage tries to read the next page.
func (w *Watcher) readPage(ctx context.Context) {
	if w.page = w.listing.next(ctx); w.page == nil {
		env.Wait(ctx, retryPause) // the topic is about to end
	}
}

// take returns the updates that are ready, or else why the topic has ended. In a hurry it needs no turn.
func (w *Watcher) take(isHurried bool) (updates []Update, end error) {
	h := w.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	t := w.topic
	switch {
	case t == nil:
		return nil, w.err
	case isHurried:
		w.granted = t.next()
	}

	switch {
	case w.isMarked:
		updates = w.takeChanges(math.MaxUint64)
	case t.end != nil:
		return nil, t.end
	case w.page != nil:
		updates = w.takePage()
	}
	if w.isIdle = len(updates) == 0; !w.isIdle {
		updates[0].Start, w.isNew = w.isNew, false
		return updates, nil
	}
	if w.granted < t.next() {
		h.pacer.request(w)
		return nil, nil
	}
	return nil, t.end
}

// takeChanges returns granted changes up to a commit. The caller holds the lock.
func (w *Watcher) takeChanges(upTo uint64) (updates []Update) {
	for size := 0; w.cursor < w.granted && size < writeBytes; w.cursor++ {
		e := w.topic.entry(w.cursor)
		if e.commit > upTo {
			break
		}
		u := Update{Changes: e.changes}
		if e.isLast && w.isMarked {
			u.Commit = e.commit
		}
		updates, size = append(updates, u), size+e.changes.size
	}
	return updates
}

// takePage returns the changes that precede the page, or else the page if its place has come. The caller holds the lock.
func (w *Watcher) takePage() (updates []Update) {
	t, p := w.topic, w.page
	precedes := func() bool { return w.cursor < t.next() && t.entry(w.cursor).commit <= p.commit }
	for p.isFirst && precedes() { // all pages will have these changes
		w.cursor++
	}
	w.granted = max(w.granted, w.cursor)
	if p.isLast && p.commit == 0 { // the table is empty, and the mark needs a commit
		p.commit, p.isFirst = t.feed.position, false
	}
	if precedes() {
		return w.takeChanges(p.commit)
	}
	if t.feed.position < p.commit || p.isLast && p.commit == 0 {
		w.awaited = max(1, p.commit)
		return nil
	}

	for _, c := range p.chunks {
		updates = append(updates, Update{Changes: c})
	}
	w.page = nil
	if !p.isLast {
		return updates
	}
	if len(updates) == 0 {
		updates = append(updates, Update{})
	}
	updates[len(updates)-1].Commit, w.isMarked = p.commit, true
	w.hub.endListing(w)
	return updates
}

// Room returns the bytes that the writes of large rows to all clients may take.
func (w *Watcher) Room() int { return w.hub.job.Limits().Writes }

// Refuse ends the stream because it has met a limit, and counts that.
func (w *Watcher) Refuse(why error) {
	w.hub.mu.Lock()
	defer w.hub.mu.Unlock()
	w.hub.cutOff(w, RefusedWatchers, why)
}

// Close ends the stream.
func (w *Watcher) Close() {
	w.hub.mu.Lock()
	defer w.hub.mu.Unlock()
	w.hub.detach(w)
	w.err = cmp.Or(w.err, errClosed)
	delete(w.hub.watchers, w)
}
