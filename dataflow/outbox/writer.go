package outbox

import (
	"context"
	"encoding/binary"
	"fmt"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// hardLimit is the most that a writer holds that cannot spill. All tokens must fit into a message between nodes.
const hardLimit = 128 << 20

// A writer collects the records of a subtask in pieces.
type writer struct {
	sink  *sink
	site  operator.Site
	store Store // nil if it cannot spill
	limit int

	open transaction
	last []byte // the piece after those of open
	held int    // bytes in the pieces of open
}

var _ operator.Filler = (*writer)(nil)

const piecesInLimit = 8

// pieceBytes returns the size at which a piece ends.
func (w *writer) pieceBytes() int { return w.limit / piecesInLimit }

func (w *writer) add(ctx context.Context, record unsafe.Pointer) error {
	start := len(w.last)
	grown, err := w.sink.encode(append(w.last, make([]byte, lengthBytes)...), record)
	if size := len(grown) - start; err == nil && size > hardLimit {
		err = fmt.Errorf("it has %d bytes, and the limit is %d", size, hardLimit)
	}
	if err != nil {
		return w.site.Refuse(w.sink.value(record), err)
	}
	binary.LittleEndian.PutUint32(grown[start:], uint32(len(grown)-start-lengthBytes))
	w.last = grown
	if len(grown) < w.pieceBytes() {
		return nil
	}

	w.endPiece()
	if w.held+w.pieceBytes() <= w.limit {
		return nil
	}
	return w.spill(ctx)
}

func (w *writer) endPiece() {
	w.open.pieces, w.held, w.last = append(w.open.pieces, w.last), w.held+len(w.last), nil
	select {
	case w.last = <-w.open.spare:
	default:
		if w.held >= w.pieceBytes() { // a busy writer will fill the next one, too
			w.last = make([]byte, 0, w.pieceBytes()+w.pieceBytes()/16)
		}
	}
}

// spill stores the oldest pieces until the next one has room.
func (w *writer) spill(ctx context.Context) error {
	if w.store == nil {
		if w.held <= hardLimit {
			return nil
		}
		return operator.Permanent(fmt.Errorf("a subtask has written more than %d MiB for one checkpoint, which is the "+
			"limit on a cluster; give the step more subtasks, or run the flow in one process", hardLimit>>20))
	}
	for x := &w.open; w.held+w.pieceBytes() > w.limit; x.Spilled++ {
		piece := x.pieces[0]
		if err := w.store.Put(ctx, x.pieceID(x.Spilled), appendChecksum(piece)); err != nil {
			return fmt.Errorf("spill records of the outbox: %w", err)
		}
		w.site.Count("spilled_bytes", int64(len(piece)))
		x.pieces[0], x.pieces, w.held = nil, x.pieces[1:], w.held-len(piece)
	}
	return nil
}

func (w *writer) Filled() bool { return w.open.Spilled > 0 || 2*(w.held+len(w.last)) >= w.limit }

func (w *writer) Prepare(uint64) (operator.Prepared, error) {
	if len(w.last) > 0 {
		w.endPiece()
	}
	if len(w.open.pieces) == 0 && w.open.Spilled == 0 {
		return nil, nil
	}
	x := w.open
	w.open.Number++
	w.open.Spilled, w.open.pieces, w.held = 0, nil, 0
	return &x, nil
}

func (w *writer) Close() error { return nil }
