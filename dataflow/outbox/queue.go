package outbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

const (
	// mostBacklog is the limit of a backlog without a memory goal. A savepoint has it twice more, as a token and
	// encoded.
	mostBacklog, backlogCopies = 16 << 20, 3
	// pinnedInLimit bounds the stored objects, as a multiple of the limit. One unsent message keeps a whole object.
	pinnedInLimit = 4

	// Messages move from the token into a segment when earlier commits have left tailBytes, or all have burstBytes.
	// So a commit rewrites little, and a service that keeps up causes no segments.
	tailBytes, burstBytes = 8 << 10, 256 << 10
	segmentBytes          = 1 << 20
)

// A queue keeps the backlog of one attempt, and sends it. All unsent messages are in memory. Tokens and segments are
// read only by the next attempt.
//
// This file has its commits, restore.go its start, sender.go its goroutines, and report.go its reports.
type queue struct {
	to      Queued
	options QueueOptions
	site    operator.Site
	spill   *spill
	limit   int
	writer  string // begins the names of its segments
	sender

	// These belong to the caller of commit.
	isRestored  bool
	nextSegment int

	mu           sync.Mutex
	changed      sync.Cond
	backlog      backlog
	tail         []*message // in no segment; some may be sent
	segments     []*segment // some may be sent
	checkpoint   uint64     // the latest one of which all messages have been added
	isUnfinished bool       // a commit is under way, or has failed
	reports
}

// newQueue returns a queue that sends until ctx ends.
func newQueue(ctx context.Context, to Queued, site operator.Site, s *spill) *queue {
	q := &queue{
		to: to, options: to.QueueOptions(), site: site, spill: s, limit: backlogLimit(site.Buffers),
		backlog: newBacklog(position{}),
		writer:  fmt.Sprintf("%s-%x-backlog", attemptID(site.State, site.Step, site.Generation), rand.Uint32()),
	}
	q.changed.L = &q.mu
	q.startSender(ctx)
	return q
}

// backlogShare is the part of a sink's buffers that is the limit of its backlog.
const backlogShare = 5

func backlogLimit(buffers int64) int {
	if buffers == 0 {
		return mostBacklog
	}
	return int(min(buffers/backlogShare, mostBacklog))
}

func (q *queue) update(f func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	f()
	q.changed.Broadcast()
}

// await waits until a condition holds, ctx ends or the sender does. The caller holds the lock.
func (q *queue) await(ctx context.Context, holds func() bool) error {
	if holds() {
		return nil
	}
	defer context.AfterFunc(ctx, func() { q.update(func() {}) })()
	for !holds() {
		if err := cmp.Or(ctx.Err(), context.Cause(q.sending)); err != nil {
			return err
		}
		q.changed.Wait()
	}
	return nil
}

// commit adds the pieces of a durable checkpoint to the backlog. Token is the checkpoint's backlog, or nil.
func (q *queue) commit(
	ctx context.Context, checkpoint uint64, o operator.Output, token *backlogToken, pieces []Piece,
) (err error) {
	q.update(func() { q.isUnfinished, q.fenceChecked = true, time.Now() })
	defer func() {
		q.update(func() {
			q.isUnfinished, q.holdsUp = err != nil, ""
			q.report()
		})
		if err != nil {
			q.halt()
		}
	}()

	isStale := !q.isRestored && checkpoint == q.site.Restored && q.site.Rewound() > 0
	if !q.isRestored {
		q.isRestored = true
		if err := q.restore(ctx, token, pieces, o.Progress, isStale); err != nil {
			return err
		}
	} else if len(pieces) > 0 {
		q.update(func() {
			if token == nil { // a restore numbers the messages from 0, too
				q.backlog = newBacklog(position{})
			}
			q.backlog.tip = pieces[0].ID
		})
	}

	var older uint64
	q.update(func() { older = q.backlog.next })
	for _, p := range pieces {
		if err := q.addPiece(ctx, p); isStale && errors.Is(err, fs.ErrNotExist) {
			q.warnOfDeleted()
		} else if err != nil {
			return err
		}
	}
	q.update(func() { q.checkpoint = checkpoint })

	switch {
	case !o.MayQueue:
		return q.drain(ctx)
	case o.IsLast:
		return q.stop(ctx)
	}
	return q.writeSegments(ctx, older)
}

// addPiece adds the messages of a piece. It waits while the backlog is full.
func (q *queue) addPiece(ctx context.Context, p Piece) error {
	records, err := p.Load(ctx)
	if err != nil {
		return err
	}
	messages, err := q.to.Split(p.Header, records)
	if err != nil {
		return err
	}
	from, unpaid := &origin{ID: p.ID, Header: p.Header, Queued: time.Now().UTC()}, originBytes
	if p.data == nil {
		from.Spilled = records.Size()
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	defer q.changed.Broadcast()
	q.prune()
	for _, m := range messages {
		if !q.hasRoom() {
			q.holdUp(holdsUpFull)
			if err := q.await(ctx, q.hasRoom); err != nil {
				return err
			}
		}
		size := len(m.Data) + messageBytes + unpaid
		q.add(&message{seq: q.backlog.next, lane: m.Lane, data: m.Data, size: size, origin: from})
		unpaid = 0
	}
	return nil
}

func (q *queue) hasRoom() bool {
	return q.backlog.isRestoring() || q.backlog.size < q.limit && q.spill.pinnedBytes() < pinnedInLimit*q.limit
}

// add appends a message to the backlog, unless it has been sent. The caller holds the lock.
//
// Invariant: an object is deleted only when all its messages are sent. A run that goes back to an older checkpoint
// relies on that, so a spilled piece stays although segments have its messages.
func (q *queue) add(m *message) {
	if !q.backlog.add(m) {
		return
	}
	if m.origin.Spilled > 0 {
		q.spill.pin(m.origin.ID, m.origin.Spilled)
	}
	if m.segment == nil {
		q.tail = append(q.tail, m)
	} else {
		q.pinSegment(m.segment)
	}
}

func (q *queue) pinSegment(s *segment) {
	s.unsent++
	if s.unsent == 1 {
		q.segments = append(q.segments, s)
		q.spill.pin(s.name(), s.size)
	}
}

// remove is [backlog.markSent], and undoes add.
func (q *queue) remove(m *message) (next *message) {
	if m.origin.Spilled > 0 {
		q.spill.unpin(m.origin.ID, m.origin.Spilled)
	}
	if s := m.segment; s != nil {
		s.unsent--
		if s.unsent == 0 {
			q.spill.unpin(s.name(), s.size)
		}
	}
	return q.backlog.markSent(m)
}

// prune forgets the messages and segments that are sent.
func (q *queue) prune() {
	q.tail = slices.DeleteFunc(q.tail, func(m *message) bool { return m.isSent })
	q.segments = slices.DeleteFunc(q.segments, func(s *segment) bool { return s.unsent == 0 })
}

// writeSegments moves the tail into segments if it is long. The messages below older are of earlier commits.
func (q *queue) writeSegments(ctx context.Context, older uint64) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.prune()
	n := sort.Search(len(q.tail), func(i int) bool { return q.tail[i].seq >= older })
	if sizeOf(q.tail[:n]) < tailBytes && sizeOf(q.tail) < burstBytes {
		return nil
	}

	for ; len(q.tail) > 0; q.prune() {
		n := 0
		for size := 0; n < len(q.tail) && size < segmentBytes; n++ {
			size += q.tail[n].size
		}
		data := appendMessages(nil, q.tail[:n])
		s := &segment{writer: q.writer, number: q.nextSegment, size: len(data)}
		q.nextSegment++

		q.mu.Unlock()
		err := q.spill.Put(ctx, s.name(), appendChecksum(data))
		q.mu.Lock()
		if err != nil {
			return fmt.Errorf("store unsent records of the outbox: %w", err)
		}
		q.spill.track(s.name())
		for _, m := range q.tail[:n] {
			if !m.isSent {
				m.segment = s
				q.pinSegment(s)
			}
		}
		q.tail = slices.Delete(q.tail, 0, n)
	}
	return nil
}

// capture returns the backlog for a barrier. The lock keeps the garbage apart from the segments of the token.
func (q *queue) capture(b operator.Barrier) operator.Backlog {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.prune()
	captured := operator.Backlog{IsEnabled: true, Release: q.spill.releaser(b)}
	if q.backlog.count == 0 {
		return captured
	}
	captured.IsOverdue = b.Last || q.age() >= stallTime
	t := backlogToken{
		Position: q.backlog.position(), Next: q.backlog.next, Segments: runsOf(q.segments), IsWhole: b.Savepoint,
		IsOverdue: captured.IsOverdue,
	}
	if t.IsWhole {
		captured.Token = t.encode(sortMessages(q.backlog.all()))
	} else {
		captured.Token = t.encode(q.tail)
	}
	return captured
}
