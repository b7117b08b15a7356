package interval

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A moment is an event time with the number of records that one key and side have at it. These are
// numbered from 0, and leave together.
type moment struct {
	at      operator.Timestamp
	records uint32
	last    uint32 // low half of the number that the last record got in the log; see side.youngOf
}

// A timeline has the moments of one key and side in ascending order, in a tree of two levels. No
// leaf is empty, unless it is the only one.
type timeline struct{ leaves [][]moment }

// leafLen is the greatest length of a leaf.
const leafLen = 64

func (t *timeline) isEmpty() bool { return len(t.leaves) == 0 || len(t.leaves[0]) == 0 }

// find returns the position of the first moment that is not before at, which may be the end of a
// leaf. The timeline must have a leaf.
func (t *timeline) find(at operator.Timestamp) (leaf, i int) {
	for end := len(t.leaves) - 1; leaf < end; {
		mid := (leaf + end + 1) / 2
		switch {
		case t.leaves[end][0].at <= at: // most records are recent
			leaf = end
		case t.leaves[mid][0].at <= at:
			leaf = mid
		default:
			end = mid - 1
		}
	}
	moments := t.leaves[leaf]
	end := len(moments)
	if end == 0 || moments[end-1].at < at {
		return leaf, end
	}
	for i < end {
		if mid := (i + end) / 2; moments[mid].at < at {
			i = mid + 1
		} else {
			end = mid
		}
	}
	return leaf, i
}

// add returns the moment of a time, which it inserts if there is none. It also returns the number of
// moments for which it has allocated memory.
func (t *timeline) add(at operator.Timestamp) (m *moment, allocated int) {
	if len(t.leaves) == 0 {
		t.leaves = append(t.leaves, nil)
	}
	n, i := t.find(at)
	leaf := t.leaves[n]
	if i < len(leaf) && leaf[i].at == at {
		return &leaf[i], 0
	}

	if len(leaf) == leafLen {
		kept := leafLen / 2
		if i == leafLen && n == len(t.leaves)-1 { // records in order fill their leaves
			kept = leafLen
		}
		upper := append(make([]moment, 0, leafLen), leaf[kept:]...)
		t.leaves[n], allocated = leaf[:kept], leafLen
		t.leaves = slices.Insert(t.leaves, n+1, upper)
		if i >= kept {
			n, i = n+1, i-kept
		}
		leaf = t.leaves[n]
	}
	t.leaves[n] = slices.Insert(leaf, i, moment{at: at})
	return &t.leaves[n][i], allocated + cap(t.leaves[n]) - cap(leaf)
}

// dropFirst removes the first n moments of the first leaf. It returns the number of moments whose
// memory it has released.
func (t *timeline) dropFirst(n int) (released int) {
	leaf := t.leaves[0]
	if n < len(leaf) || len(t.leaves) == 1 {
		t.leaves[0] = leaf[:copy(leaf, leaf[n:])]
		return 0
	}
	t.leaves[0], t.leaves = nil, t.leaves[1:]
	return cap(leaf)
}

// takeLeaf empties a timeline of at most one leaf, and returns its moments. They are valid until the next add.
func (t *timeline) takeLeaf() (moments []moment) {
	if !t.isEmpty() {
		moments, t.leaves[0] = t.leaves[0], t.leaves[0][:0]
	}
	return slices.Clip(moments)
}

// capacity returns the number of moments that the timeline has memory for.
func (t *timeline) capacity() (n int) {
	for _, leaf := range t.leaves {
		n += cap(leaf)
	}
	return n
}
