package outbox

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A writer may hold between leastLimit and mostLimit bytes. The engine has as many again in each of three places: the
// transaction before, its token, and the encoded checkpoint.
const (
	leastLimit, mostLimit = 256 << 10, 8 << 20
	copies                = 4
)

type sink struct {
	to     Destination
	queued Queued // the same, or nil for a sink without a backlog
	encode func(dst []byte, record unsafe.Pointer) ([]byte, error)
	value  func(record unsafe.Pointer) any

	// Start sets the other fields.
	site   operator.Site
	header []byte
	store  Store
	spill  *spill // store, unless the destination is one
	files  *files // of spill
	queue  *queue // nil unless the sink has a backlog in this attempt
}

var _ interface {
	operator.Backlogger
	operator.Buffered
	operator.GroupCommitter
	operator.Keeper
	operator.Progressor
	operator.Starter
	operator.TokenChecker
} = (*sink)(nil)

// Unwrap lets the engine find the optional interfaces of the destination.
func (s *sink) Unwrap() any { return s.to }

func (s *sink) Delivery() operator.Delivery { return operator.Transactional }

func (s *sink) Buffers(subtasks int) (least, most int64) {
	least, most = copies*leastLimit*int64(subtasks), copies*mostLimit*int64(subtasks)
	if s.queued != nil {
		const backlog = backlogCopies * mostBacklog
		least, most = min(least*backlogShare/(backlogShare-backlogCopies), least+backlog), most+backlog
	}
	return least, most
}

func (s *sink) Keeps() []operator.Kept {
	if _, ok := operator.As[Store](s.to); ok {
		return nil
	}
	return []operator.Kept{{
		What:   "a note of what the outbox has sent since the last commit, in the state directory",
		IfLost: "those records are sent again, under the same IDs",
	}}
}

func (s *sink) Start(ctx context.Context, site operator.Site) error {
	_, isStore := operator.As[Store](s.to)
	_, isMember := operator.As[operator.GroupMember](s.to)
	if s.queued != nil && (isStore || isMember) {
		return operator.Permanent(errors.New("a destination with a backlog cannot be a Store or a GroupMember; " +
			"use the function Sink"))
	}
	if err := operator.RoleDestination.Start(ctx, site, s.to); err != nil {
		return err
	}
	s.site = site
	if h, ok := operator.As[Headed](s.to); ok {
		s.header = h.Header()
	}
	if store, ok := operator.As[Store](s.to); ok {
		s.store = store
		return nil
	}
	dir, err := site.Dir()
	if err != nil {
		return err
	}
	// TODO: Give clusters a backlog. Its segments would have to be replicated, and to follow the leader.
	hasBacklog := s.queued != nil && site.Spill != nil && site.Host == ""
	s.files, s.queue = &files{dir}, nil
	s.spill = newSpill(s.files, site, hasBacklog)
	s.store = s.spill
	if hasBacklog {
		s.queue = newQueue(ctx, s.queued, site, s.spill)
		s.queue.defineGauges()
		site.AtEnd(s.queue.halt)
	}
	return nil
}

func (s *sink) open(p operator.Place) *writer {
	limit := mostLimit
	if buffers := s.site.Buffers; buffers > 0 {
		if s.queue != nil {
			buffers -= int64(backlogCopies * s.queue.limit)
		}
		limit = min(max(int(buffers/copies)/p.Parallelism, leastLimit), mostLimit)
	}
	w := &writer{
		sink: s, site: s.site, limit: limit,
		open: transaction{
			State: p.State, Step: p.Step, Generation: p.Generation, Subtask: p.Subtask, Header: s.header,
			Salt: rand.Uint32(), spare: make(chan []byte, piecesInLimit/2),
		},
	}
	if s.files == nil || s.site.Host == "" {
		w.store = s.store
	}
	return w
}

func (s *sink) CheckToken(token []byte) error {
	if s.queued != nil && isBacklogToken(token) {
		_, err := parseBacklogToken(token)
		return err
	}
	_, err := parseToken(token)
	return err
}

func (s *sink) Commit(context.Context, []byte) error {
	return operator.Permanent(errors.New("an outbox commits whole checkpoints; a sink that wraps it needs Unwrap"))
}

func (s *sink) CommitAll(ctx context.Context, checkpoint uint64, outputs []operator.Output) error {
	if s.queued != nil && s.site.Spill != nil {
		return s.enqueue(ctx, checkpoint, outputs[0])
	}
	return s.send(ctx, checkpoint, outputs)
}

// enqueue commits the output of a sink with a backlog.
func (s *sink) enqueue(ctx context.Context, checkpoint uint64, o operator.Output) (err error) {
	var token *backlogToken
	if len(o.Tokens) > 0 && isBacklogToken(o.Tokens[0]) {
		if token, err = parseBacklogToken(o.Tokens[0]); err != nil {
			return operator.Permanent(err)
		}
		o.Tokens = o.Tokens[1:]
	}
	if token == nil && s.queue == nil {
		return s.send(ctx, checkpoint, []operator.Output{o})
	}
	pieces, _, err := s.piecesOf(o.Tokens)
	if err != nil {
		return err
	}

	if checkpoint == s.site.Restored {
		for _, segment := range cmp.Or(token, new(backlogToken)).segments() {
			s.spill.track(segment.name())
		}
		switch sent := s.files.lastSent(s.site.State); {
		case sent == checkpoint, token == nil && (sent > checkpoint || len(pieces) == 0):
			return nil
		case token == nil && s.savedProgress(o, pieces) != nil: // Send has begun, on a cluster or in an earlier release
			return s.send(ctx, checkpoint, []operator.Output{o})
		}
	}
	q := s.queue
	if q == nil { // a cluster resumes the state of a single process
		q, o.MayQueue = newQueue(ctx, s.queued, s.site, s.spill), false
		defer q.halt()
	}
	return q.commit(ctx, checkpoint, o, token, pieces)
}

func (s *sink) CaptureBacklog(b operator.Barrier) operator.Backlog {
	switch {
	case s.queue != nil:
		return s.queue.capture(b)
	case s.spill != nil:
		return operator.Backlog{Release: s.spill.releaser(b)}
	}
	return operator.Backlog{}
}

func (s *sink) WatchBacklog(ctx context.Context) error {
	if s.queue == nil {
		return nil
	}
	return s.queue.watch(ctx)
}

// send sends a checkpoint, and then deletes its spilled pieces.
//
// A repeated call must not miss these pieces. A destination that is a Store knows what it has got. For others the
// number of the checkpoint is stored before the pieces are deleted.
func (s *sink) send(ctx context.Context, checkpoint uint64, outputs []operator.Output) error {
	var batches []Batch
	var cleanups []func() error
	for _, o := range outputs {
		member, ok := o.Sink.(*sink)
		if !ok {
			return operator.Permanent(fmt.Errorf("step %q is in the group of an outbox, but has none", o.Step))
		}
		o, err := member.withoutLost(ctx, checkpoint, o)
		if err != nil {
			return err
		}
		b, cleanup, err := member.batch(ctx, checkpoint, o)
		if err != nil {
			return err
		}
		batches, cleanups = append(batches, b), append(cleanups, cleanup)
	}

	if err := s.to.Send(ctx, checkpoint, batches); err != nil {
		return err
	}
	for _, cleanup := range cleanups {
		if err := cleanup(); err != nil {
			return err
		}
	}
	return nil
}

// batch returns the pieces of an output that may not have been sent, and the function to call when they have.
func (s *sink) batch(ctx context.Context, checkpoint uint64, o operator.Output) (Batch, func() error, error) {
	b := Batch{
		To: s.to, Previous: o.Previous, Fill: o.Fill, Superseded: o.Superseded, IsHeld: o.IsHeld, Verify: o.Verify,
		files: s.files,
	}
	pieces, spilled, err := s.piecesOf(o.Tokens)
	if err != nil {
		return b, nil, err
	}
	if len(pieces) > 0 && (s.files == nil || s.files.lastSent(s.site.State) < checkpoint) {
		b.Pieces, b.Progress = pieces, s.savedProgress(o, pieces)
	}

	return b, func() error {
		if s.files != nil && len(b.Pieces) > 0 {
			if err := s.markSent(checkpoint, len(spilled) > 0); err != nil {
				return err
			}
		}
		for _, id := range spilled {
			if err := s.store.Delete(ctx, id+"-", id+"."); err != nil { // '.' follows '-'
				return err
			}
		}
		return nil
	}, nil
}

// piecesOf returns the pieces of the writers' tokens, and the IDs of the transactions that have spilled. It has the
// spill track their objects.
func (s *sink) piecesOf(tokens [][]byte) (pieces []Piece, spilled []string, err error) {
	for _, token := range tokens {
		x, err := parseToken(token)
		if err != nil {
			return nil, nil, operator.Permanent(err)
		}
		pieces = x.appendPieces(pieces, s.store)
		if x.Spilled > 0 {
			spilled = append(spilled, x.id())
		}
	}
	for _, p := range pieces {
		if p.data == nil && s.spill != nil {
			s.spill.track(p.ID)
		}
	}
	return pieces, spilled, nil
}

// savedProgress returns the [Batch.Progress] of some pieces.
func (s *sink) savedProgress(o operator.Output, pieces []Piece) []byte {
	for _, saved := range [][]byte{s.Progress(), o.Progress} {
		if progress, ok := bytes.CutPrefix(saved, progressPrefix(pieces)); ok {
			return progress
		}
	}
	return nil
}

// markSent records that a checkpoint has been sent. If a power cut undoes that, it is sent again under the same IDs. A
// cheap destination accepts this to save two syncs, unless the record takes the place of spilled pieces or of progress.
func (s *sink) markSent(checkpoint uint64, hasSpilled bool) error {
	c, ok := operator.As[operator.CommitCoster](s.to)
	if ok && c.CommitCost() == operator.Cheap && !hasSpilled && s.files.progress() == nil {
		return s.files.overwriteLastSent(s.site.State, checkpoint)
	}
	if err := s.files.setLastSent(s.site.State, checkpoint); err != nil {
		return err
	}
	s.files.removeProgress()
	return nil
}

// Progress implements [operator.Progressor].
func (s *sink) Progress() []byte {
	if s.files == nil {
		return nil
	}
	if s.queue != nil {
		if progress := s.queue.progress(); progress != nil {
			return progress
		}
	}
	return s.files.progress()
}

// Recover deletes the pieces that earlier attempts have spilled. Those of the restored checkpoint have been sent, or
// the spill tracks them.
func (s *sink) Recover(ctx context.Context, r operator.Recovery) error {
	if s.spill != nil {
		if err := s.spill.sweep(ctx); err != nil {
			return err
		}
	}
	return s.store.Delete(ctx, attemptID(r.State, r.Step, 0), attemptID(r.State, r.Step, s.site.Generation))
}
