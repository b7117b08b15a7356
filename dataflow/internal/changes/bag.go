package changes

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Bag is like [Table] for rows without a key. The key of a change is its row, and the table has the number of its
// copies. Weight returns the copies that a change adds. A round counts each row from zero.
func Bag[K comparable, C any](
	g *dataflow.Graph, changes dataflow.Keyed[K, C], name string,
	weight func(change unsafe.Pointer) int64, mark func(change unsafe.Pointer) Mark,
) dataflow.Table[K, int64] {
	var updates dataflow.Stream[dataflow.Update[K, int64]]
	addRows(g, name, nil, changes, &updates, rows{
		in: operator.ViewOf((*operator.Keyed[K, C])(nil)), mark: mark, weight: weight,
	})
	return dataflow.TableOf(updates)
}

// count applies a change of a bag.
func (r *rows) count(
	key unsafe.Pointer, hash uint64, copies int64, m Mark, at operator.Timestamp, out operator.Outbox,
) error {
	isFirst := m.Round != 0 && r.awaitsSweep(hash, m) && !r.hasSeen(key, hash, m)
	if isFirst {
		r.see(key, hash, m)
	}
	before := r.load(key, hash)
	if before != nil && !isFirst {
		copies += *(*int64)(before)
	}
	switch {
	case copies < 0:
		r.rt.LeaveOut("unknown_rows", 1, "the database has deleted a row that the flow lacks; run the command reread")
		return nil
	case copies == 0:
		return r.remove(key, hash, at, out)
	}
	*(*int64)(r.after) = copies
	return r.set(key, hash, before, r.after, at, out)
}
