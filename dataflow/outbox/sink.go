package outbox

import (
	"bytes"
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
	encode func(dst []byte, record unsafe.Pointer) ([]byte, error)
	value  func(record unsafe.Pointer) any

	// Start sets the other fields.
	site   operator.Site
	header []byte
	store  Store
	files  *files // store, unless the destination is one
}

var _ interface {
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
	return copies * leastLimit * int64(subtasks), copies * mostLimit * int64(subtasks)
}

func (s *sink) Keeps() []operator.Kept {
	if _, ok := operator.As[Store](s.to); ok {
		return nil
	}
	return []operator.Kept{{
		What:   "unsent records beyond the memory of the outbox, in the state directory",
		IfLost: "the flow stops and says so",
	}}
}

func (s *sink) Start(ctx context.Context, site operator.Site) error {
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
	s.files = &files{dir}
	s.store = s.files
	return err
}

func (s *sink) open(p operator.Place) *writer {
	limit := mostLimit
	if s.site.Buffers > 0 {
		limit = min(max(int(s.site.Buffers/copies)/p.Parallelism, leastLimit), mostLimit)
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
	_, err := parseToken(token)
	return err
}

func (s *sink) Commit(context.Context, []byte) error {
	return operator.Permanent(errors.New("an outbox commits whole checkpoints; a sink that wraps it needs Unwrap"))
}

// CommitAll sends a checkpoint, and then deletes its spilled pieces.
//
// A repeated call must not miss these pieces. A destination that is a Store knows what it has got. For others the
// number of the checkpoint is stored before the pieces are deleted.
func (s *sink) CommitAll(ctx context.Context, checkpoint uint64, outputs []operator.Output) error {
	var batches []Batch
	var cleanups []func() error
	for _, o := range outputs {
		member, ok := o.Sink.(*sink)
		if !ok {
			return operator.Permanent(fmt.Errorf("step %q is in the group of an outbox, but has none", o.Step))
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
	b := Batch{To: s.to, Previous: o.Previous, Fill: o.Fill, Superseded: o.Superseded, files: s.files}
	if s.files != nil && s.files.lastSent(s.site.State) >= checkpoint {
		o.Tokens = nil
	}
	var spilled []string
	for _, token := range o.Tokens {
		x, err := parseToken(token)
		if err != nil {
			return b, nil, operator.Permanent(err)
		}
		b.Pieces = x.appendPieces(b.Pieces, s.store)
		if x.Spilled > 0 {
			spilled = append(spilled, x.id())
		}
	}
	if len(b.Pieces) > 0 {
		for _, saved := range [][]byte{o.Progress, s.Progress()} {
			if progress, ok := bytes.CutPrefix(saved, progressPrefix(b.Pieces)); ok {
				b.Progress = progress
			}
		}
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
	return s.files.progress()
}

// Recover deletes the pieces that earlier attempts have spilled. Those of the restored checkpoint have been sent.
func (s *sink) Recover(ctx context.Context, r operator.Recovery) error {
	return s.store.Delete(ctx, attemptID(r.State, r.Step, 0), attemptID(r.State, r.Step, s.site.Generation))
}
