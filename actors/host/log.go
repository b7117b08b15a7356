package host

import (
	"cmp"
	"context"
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
)

// sealLog implements [message.SealLog].
func (h *Host) sealLog(ctx context.Context, m message.SealLog) (message.Sealed, error) {
	answer := message.Sealed{Store: cmp.Or(m.Replica, h.Store.ID())}
	if h.Replicas != nil {
		answer.Replicas = h.Replicas.Stores()
	}
	if !h.Store.IsOwner(m.Generation) {
		if _, err := h.Store.Begin(ctx, m.Generation); err != nil {
			return answer, err
		}
	}
	if !slices.Contains(m.Stores, answer.Store) {
		return answer, nil
	}

	s, err := h.openStore(answer.Store) // which disconnects the sender of a replica
	if err == nil {
		answer.End, err = s.LogEnd(m.Base)
	}
	if err != nil && !volume.FailedIO(err) {
		answer.Failure, err = err.Error(), nil
	}
	return answer, err
}

// foldLog implements [message.FoldLog].
func (h *Host) foldLog(m message.FoldLog) (answer message.Folded, err error) {
	from, err := h.openStore(m.Store)
	if err == nil {
		answer.Fold, err = h.Store.FoldLog(m.Generation, from, m.Base, m.Upto)
	}
	return answer, err
}

// adoptBytes is the size of the segments that adoptSegments holds in memory.
const adoptBytes = 8 << 20

// adoptSegments implements [message.AdoptSegments].
func (h *Host) adoptSegments(ctx context.Context, m message.AdoptSegments) (copies message.AdoptSegments, _ error) {
	var batch [][]byte
	size := 0
	for i, ref := range m.Refs {
		data, err := h.readSegment(ref)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return copies, err
		}
		batch, size = append(batch, data), size+len(data)
		if size < adoptBytes && i < len(m.Refs)-1 {
			continue
		}
		refs, err := h.Store.Stage(m.Generation, m.Refs[len(copies.Refs):i+1], batch)
		if err != nil {
			return copies, err
		}
		copies.Refs, batch, size = append(copies.Refs, refs...), nil, 0
	}
	return copies, nil
}
