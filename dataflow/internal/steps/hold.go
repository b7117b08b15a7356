package steps

import "github.com/flyball-stream/flyball/dataflow/operator"

// Hold returns the operator that holds the updates of a table back until a complete barrier. It is [Latest], unless
// passes is true: the next barrier is then known to be complete, and updates wait only if they belong to a fill or
// follow others that wait.
func Hold[K comparable, T any](out *operator.Pool[T], hash func(K) uint64, passes bool) operator.Operator {
	return &hold[K, T]{latest: latest[K, T]{to: operator.NewOutlet(out, 0), hash: hash, atBarrier: true}, passes: passes}
}

type hold[K comparable, T any] struct {
	latest[K, T]
	passes bool
}

func (h *hold[K, T]) Open(rt *operator.Runtime) error {
	h.passes = h.passes && !rt.IsPartial
	return h.latest.Open(rt)
}

func (h *hold[K, T]) Process(port int, b operator.Batch, out operator.Outbox) error {
	if !h.passes || h.rows.Table.Len() > 0 {
		return h.latest.Process(port, b, out)
	}
	in := b.(*operator.Keyed[K, T])
	for i := range in.Values {
		if err := h.to.Put(in.Values[i], in.Times[i], out); err != nil {
			return err
		}
	}
	in.Release()
	return h.to.Flush(out)
}
