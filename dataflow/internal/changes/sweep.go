package changes

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A Mark is the part that a change has in deleting rows that are gone without a change. The zero value is none.
//
// The source begins a round, and sends each row that exists with the number of that round. The step notes their keys.
// Then the source sends a sweep for each key group, in ascending order and between its other changes. The step deletes
// the group's rows that the round has not seen, and all its notes. The source keeps the progress, so a round survives
// checkpoints and moves, and it may give a round up for another one at any time.
type Mark struct {
	Round   uint32
	Group   int // the first key group that has not been swept
	IsSweep bool
}

// Groups returns the number of key groups of a flow.
func Groups(g *dataflow.Graph) int { return process.BuilderOf(g).Groups() }

// Route is an option of dataflow.KeyBy. It sends each sweep to its key group, whatever its key is.
func Route(g *dataflow.Graph, mark func(change unsafe.Pointer) Mark) dataflow.Option {
	groups := uint64(Groups(g))
	return func(s *plan.Step) {
		keyBy := s.New
		s.New = func() operator.Operator {
			return &router{keyBy: keyBy(), view: operator.ViewOf(s.Outputs[0].New()), mark: mark, groups: groups}
		}
	}
}

// A router is the outbox of the operator that it wraps.
type router struct {
	keyBy  operator.Operator
	view   operator.View
	mark   func(change unsafe.Pointer) Mark
	groups uint64
	out    operator.Outbox
}

// Process implements [operator.Operator].
func (r *router) Process(port int, b operator.Batch, out operator.Outbox) error {
	r.out = out
	return r.keyBy.Process(port, b, r)
}

// Emit implements [operator.Outbox].
func (r *router) Emit(port int, b operator.Batch) error {
	keyed := r.view.Keyed(b)
	for i := range keyed.Hashes {
		if m := r.mark(r.view.Value.At(keyed.Values, i)); m.IsSweep {
			keyed.Hashes[i] = state.LowestHash(m.Group, r.groups)
		}
	}
	return r.out.Emit(port, b)
}

// see notes a key for the sweep of its group, unless that is over.
func (r *rows) see(key unsafe.Pointer, hash uint64, m Mark) {
	if r.awaitsSweep(hash, m) {
		r.marks.Put(key, hash, unsafe.Pointer(&m.Round))
	}
}

func (r *rows) awaitsSweep(hash uint64, m Mark) bool {
	return state.GroupOf(hash, uint64(r.rt.State.Groups())) >= m.Group
}

func (r *rows) hasSeen(key unsafe.Pointer, hash uint64, m Mark) bool {
	round := (*uint32)(r.marks.Get(key, hash))
	return round != nil && *round == m.Round
}

// goneKeys limits the keys that a sweep holds. It cannot emit while it walks through the state, because the task uses
// the state while it waits for credit.
var goneKeys = failpoint.NewThreshold("changes.gone-keys", 1<<15)

// sweep deletes the rows of a key group that a round has not seen.
func (r *rows) sweep(m Mark, at operator.Timestamp, out operator.Outbox) error {
	hasher, err := codec.HasherOf(r.in.Key.Reflect())
	if err != nil {
		return err
	}
	group, key := []int{m.Group}, r.in.Key
	var gone raw.Slice
	for isFirst := true; isFirst || gone.Len == goneKeys.Get(); isFirst = false {
		key.Truncate(&gone, 0)
		r.stored.RangeGroups(group, func(k, _ unsafe.Pointer) bool {
			if !r.hasSeen(k, hasher.Hash(k), m) {
				key.Append(&gone, k)
			}
			return gone.Len < goneKeys.Get()
		})
		for i := range gone.Len {
			if err := r.remove(key.At(gone, i), hasher.Hash(key.At(gone, i)), at, out); err != nil {
				return err
			}
		}
		r.rt.Count("swept", gone.Len)
	}

	r.marks.RangeGroups(group, func(k, _ unsafe.Pointer) bool {
		r.marks.Delete(k, hasher.Hash(k))
		return true
	})
	return r.rt.Stopped()
}
