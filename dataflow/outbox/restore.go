package outbox

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// loaders is the number of segments that are read at a time.
const loaders = 16

// restore loads the backlog of the attempt's first commit, before its pieces are added. Token may be nil. Progress is
// that of the [operator.Output]. IsStale says that later checkpoints have followed, and may have deleted objects.
func (q *queue) restore(ctx context.Context, token *backlogToken, pieces []Piece, progress []byte, isStale bool) error {
	token = cmp.Or(token, new(backlogToken))
	at, tip := token.Position, token.Position.Tip
	if len(pieces) > 0 {
		tip = pieces[0].ID
	}
	if isStale { // without some pieces, the others get numbers that no saved position must be applied to
		tip = rand.Text()
	}
	for _, saved := range [][]byte{progress, q.spill.position()} {
		var p position
		if json.Unmarshal(saved, &p) == nil && p.Sent > at.Sent && (p.Tip == tip || p.Tip == token.Position.Tip) {
			at = p
		}
	}
	at.Tip = tip

	stored, err := q.loadSegments(ctx, token, &at, isStale)
	if err != nil {
		return err
	}
	tail, err := parseMessages(token.messages, &at)
	if err != nil {
		return operator.Permanent(err)
	}
	q.update(func() {
		q.backlog = newBacklog(at)
		for _, m := range sortMessages(append(stored, tail...)) {
			q.add(m)
		}
		q.backlog.next = token.Next
	})
	return nil
}

// loadSegments returns the messages in the segments of a token that are unsent at a position.
func (q *queue) loadSegments(ctx context.Context, t *backlogToken, at *position, isStale bool) ([]*message, error) {
	segments := t.segments()
	messages, errs := make([][]*message, len(segments)), make([]error, len(segments))
	var loading sync.WaitGroup
	for first := range min(loaders, len(segments)) {
		loading.Go(func() {
			for i := first; i < len(segments); i += loaders {
				messages[i], errs[i] = q.loadSegment(ctx, segments[i], at)
			}
		})
	}
	loading.Wait()

	for i, err := range errs {
		switch isMissing := errors.Is(err, fs.ErrNotExist); {
		case err == nil, isMissing && t.IsWhole:
		case isMissing && isStale:
			q.warnOfDeleted()
		default:
			return nil, fmt.Errorf("read segment %s of the outbox: %w", segments[i].name(), err)
		}
	}
	return slices.Concat(messages...), nil
}

func (q *queue) loadSegment(ctx context.Context, s *segment, at *position) ([]*message, error) {
	data, err := loadSpilled(ctx, q.spill, s.name())
	if err != nil {
		return nil, err
	}
	messages, err := parseMessages(data, at)
	if err != nil {
		return nil, operator.Permanent(err)
	}
	s.size = len(data)
	for _, m := range messages {
		m.segment = s
	}
	return messages, nil
}

// progress returns the position if a commit has not ended, or else nil.
func (q *queue) progress() []byte {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.isUnfinished || q.backlog.sent == 0 {
		return nil
	}
	b, _ := json.Marshal(q.backlog.position()) // it has only strings and numbers
	return b
}

// savePosition records the send position in the state directory, for a run after a kill.
func (q *queue) savePosition() error {
	q.saving.Lock()
	defer q.saving.Unlock()
	q.mu.Lock()
	at, isEmpty, checkpoint := q.backlog.position(), q.backlog.count == 0, q.checkpoint
	q.mu.Unlock()
	if at.Sent == 0 || at.Tip == q.saved.Tip && at.Sent == q.saved.Sent {
		return nil
	}
	q.saved = at
	b, _ := json.Marshal(at)
	if err := q.spill.overwritePosition(b); err != nil || !isEmpty || checkpoint < max(1, q.site.Restored) {
		return err
	}
	return q.spill.overwriteLastSent(q.site.State, checkpoint)
}
