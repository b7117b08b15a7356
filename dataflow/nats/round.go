package nats

import (
	"context"
	"io"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/changes"
)

// pauseAfter returns the time between a round that has taken some time and the next. Tests replace it.
var pauseAfter = func(round time.Duration) time.Duration { return min(max(100*round, 30*time.Second), time.Hour) }

// A tableReader reads a bucket in rounds, and follows it in between.
//
// A bucket does not tell which of its messages it has removed, and the source does not know the table's keys. So a
// round reads the bucket from its start. Messages before the position only show that their keys exist, and the others
// are changes as always. Then the round sweeps the rows that it has not seen; see [changes.Mark]. The first round of a
// new table has nothing to sweep. A reader begins with a round, so a checkpoint needs no progress of one.
//
// A key that is written during a round leaves a gap, and moves to the end. So each gap moves the goal to the end that
// the bucket has afterwards. At the goal, the round has seen each key that existed when the goal was set.
type tableReader struct {
	*reader
	groups int

	phase   phase
	mark    changes.Mark // of the round, or zero if it will not sweep
	goal    uint64
	began   time.Time
	removed uint64    // the bucket's removed messages when the latest round began
	due     time.Time // the earliest time for the next round
	isReady bool      // a round has ended
}

type phase int

const (
	opening phase = iota // the round waits for its first batch
	scanning
	sweeping
	following
)

func newTableReader(r *reader, groups int) *tableReader {
	t := &tableReader{reader: r, groups: groups}
	t.beginRound()
	return t
}

func (t *tableReader) beginRound() {
	t.phase, t.began, t.mark = opening, time.Now(), changes.Mark{}
	if t.at.last > 0 {
		t.at.round++
		t.mark.Round = t.at.round
	}
}

// readTable passes entries to add, which adds their records to the intake.
func (t *tableReader) readTable(ctx context.Context, in intake, add func(entry) error) error {
	defer in.Trim()
	decode := func(d *delivery) error {
		e := entryOf(d)
		// Some clients allow a TTL for the keys of each bucket, so only a key that has one is refused.
		if r := &t.batch.view.retention; r.hasTTL && !r.hasMarkers && !e.isDeleted && expires(d.Header) {
			return t.feed.stream.errSilentExpiry("the TTL of its keys")
		}
		if d.isOld {
			e = entry{key: e.key, isCheck: true, time: t.at.lastTime}
		}
		e.mark = t.mark
		return add(e)
	}
	for before := t.at.next; ctx.Err() == nil; {
		if t.phase != sweeping {
			if err := t.take(ctx, in, decode); err != nil {
				return err
			}
		}
		if err := t.finishRound(in, add); err != nil {
			return err
		}
		if t.source.isBounded && t.isReady {
			return io.EOF
		}
		if t.report(in, t.isReady) || in.Len() > 0 || t.at.next != before {
			return nil
		}
		if err := t.awaitBatch(ctx, in); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// awaitBatch waits for the next batch, of a new round if one is due.
func (t *tableReader) awaitBatch(ctx context.Context, in intake) error {
	if t.phase == following && t.batch.view.removed != t.removed && time.Now().After(t.due) {
		t.feed.stop()
		t.beginRound()
		t.startFeed(1, false)
	}
	if err := t.await(ctx, in); err != nil {
		return err
	}
	switch {
	case t.phase == opening:
		t.phase, t.goal, t.removed = scanning, t.batch.view.last, t.batch.opening.removed
	case t.batch.hasGap:
		t.goal = t.batch.view.last
	}
	return nil
}

// finishRound sweeps when the round is at its goal, until the intake is full.
func (t *tableReader) finishRound(in intake, add func(entry) error) error {
	if t.phase == scanning && t.scanned > t.goal && len(t.batch.messages) == 0 {
		t.phase, t.mark.IsSweep = sweeping, true
	}
	if t.phase != sweeping {
		return nil
	}
	for t.current = (delivery{}); t.mark.Round != 0 && t.mark.Group < t.groups; t.mark.Group++ {
		if in.Full() {
			return nil
		}
		if err := add(entry{isCheck: true, time: t.at.lastTime, mark: t.mark}); err != nil {
			return err
		}
	}
	t.phase, t.mark, t.isReady = following, changes.Mark{}, true
	t.due = time.Now().Add(pauseAfter(time.Since(t.began)))
	return nil
}
