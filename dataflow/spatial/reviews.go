package spatial

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/keylist"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A reviewer knows the event times after which a part of the history of an ID can be forgotten. It is an interface, so
// that flows do not compile the generic types behind it.
//
// Invariant: an ID has a review at exactly that time, unless it is MaxTimestamp. So a review that finds nothing to
// forget is void.
type reviewer interface {
	// schedule adds a review. The caller must call it whenever the time of an ID changes.
	schedule(id unsafe.Pointer, hash uint64, at operator.Timestamp)
	// review removes the reviews before an event time, and calls f for each.
	review(before operator.Timestamp, f func(id unsafe.Pointer, hash uint64))
}

// reviews is the reviewer.
type reviews struct {
	histories *state.Table
	index     *state.TimeIndex[raw.Box] // of IDs, which fit into their boxes
	id        *raw.Type
	copier    keylist.Copier
	boxed     raw.Box // of box, which would otherwise allocate it
}

// newReviewer returns the reviewer of a table of histories, which was opened with spec.
//
//go:noinline
func newReviewer(b *state.Backend, histories *state.Table, spec state.TableSpec) reviewer {
	r := &reviews{histories: histories, id: raw.TypeOf(spec.Key), copier: keylist.NewCopier(spec.Key)}
	r.index = state.NewTimeIndex(b, state.IndexSpec[raw.Box]{
		Table: histories,
		Item:  func(id, history unsafe.Pointer) raw.Box { return r.box(id, spec.Due(id, history).Hash) },
	})
	return r
}

// box returns a copy of an ID.
func (r *reviews) box(id unsafe.Pointer, hash uint64) raw.Box {
	own := r.id.In(&r.boxed)
	r.id.Copy(own, id)
	r.copier.Own(own, hash)
	return r.boxed
}

func (r *reviews) schedule(id unsafe.Pointer, hash uint64, at operator.Timestamp) {
	if due := (state.Due{At: int64(at), Hash: hash}); at != operator.MaxTimestamp && r.index.Lists(due) {
		r.index.Push(due, r.box(id, hash))
	}
}

func (r *reviews) review(before operator.Timestamp, f func(id unsafe.Pointer, hash uint64)) {
	if before == operator.MinTimestamp {
		return
	}
	r.index.Drain(int64(before)-1, func(due []state.Timed[raw.Box]) {
		fetch(r.histories, len(due), func(i int) uint64 { return due[i].Hash })
		for i := range due {
			f(r.id.In(&due[i].Item), due[i].Hash)
		}
	})
}
