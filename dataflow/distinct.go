package dataflow

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
)

// Distinct holds a set of values for each key, and for each value the classes that it was
// seen in, up to 64. It counts distinct values under several conditions at once. It is a
// handle: keep it in a field of a [Processor].
//
//	// Visitors of a page: all of them, and those who have bought something.
//	fresh, err := p.visitors.Add(c, visit.User, 1|buyer(visit)<<1)
//	if err != nil {
//		return err
//	}
//	counts.Visitors += int64(fresh & 1)
//	counts.Buyers += int64(fresh >> 1 & 1)
//
// Each value is stored separately, so a checkpoint holds only the new values. V must be a
// type that package codec can hash. To count distinct values in a window, aggregate with
// agg.Distinct.
type Distinct[V comparable] struct{ seen MapState[V, uint64] }

// NewDistinct makes a handle. The name identifies the state within its step. A [TTL]
// applies to each value and counts from the last time that it was new in a class.
func NewDistinct[V comparable](name string, opts ...StateOption) Distinct[V] {
	opts = append(slices.Clip(opts), process.WithProperty("values", "classes"))
	return Distinct[V]{NewMapState[V, uint64](name, opts...)}
}

// Add records that v was seen in the classes whose bits are set. It returns the bits of
// the classes in which v was not seen before.
func (d Distinct[V]) Add(c Scope, v V, classes uint64) (fresh uint64, err error) {
	seen, _, err := d.seen.Get(c, v)
	if err != nil {
		return 0, err
	}
	if fresh = classes &^ seen; fresh == 0 {
		return 0, nil
	}
	return fresh, d.seen.Put(c, v, seen|fresh)
}

// Clear removes all values of the key. It needs the same index as [MapState.Clear].
func (d Distinct[V]) Clear(c Scope) error { return d.seen.Clear(c) }
