package dataflow

import (
	"slices"
	"sort"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/footprint"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// rowBlocks caches partial aggregates for the large groups of a [Regroup] that stores rows. A
// group's rows are divided into blocks in the order of their keys, so that a change aggregates one
// block again and merges the others.
//
// Invariant: a block begins at each key whose hash is a multiple of blockRows. So the blocks, and
// with them the rounding of floats, depend only on the rows, and the cache may be dropped at any time.
type rowBlocks struct {
	rows   *mapCell
	agg    *untypedAggregate
	acc    *raw.Type
	sizer  *codec.Sizer // of accumulators; may be nil
	groups map[key][]rowBlock
	bytes  int64
}

type rowBlock struct {
	first   unsafe.Pointer // the key of its first row; nil in the first block, which may be empty
	acc     unsafe.Pointer // nil if the block is empty
	bytes   int64
	isStale bool
}

const (
	// blockRows is the mean number of rows in a block.
	blockRows = 64
	// fewRows is the number of rows up to which a group has no blocks.
	fewRows = 4 * blockRows
)

func newRowBlocks(b *state.Backend, rows *mapCell, a *untypedAggregate) *rowBlocks {
	x := &rowBlocks{rows: rows, agg: a, acc: raw.TypeOf(a.acc), sizer: codec.SizerOf(a.acc)}
	x.reset()
	b.Derive(state.Derivation{
		Remove: func([]int, func(uint64) bool) { x.reset() },
		Memory: func() int64 { return x.bytes },
		Spill: func() bool {
			if b.IsCrowdedBy(x.bytes) {
				x.reset()
			}
			return false
		},
	})
	return x
}

func (x *rowBlocks) reset() { x.groups, x.bytes = map[key][]rowBlock{}, 0 }

// invalidate notes that a row of the current group has changed, or was added or deleted.
func (x *rowBlocks) invalidate(s *scope, rowKey unsafe.Pointer) {
	blocks := x.groups[s.key]
	if blocks == nil {
		return
	}
	k, _ := x.rows.entry(s, rowKey)
	compare := x.rows.index.compare
	i := sort.Search(len(blocks)-1, func(i int) bool { return compare(blocks[i+1].first, k) > 0 })
	if i > 0 && compare(blocks[i].first, k) == 0 { // the block may be gone; the one before takes its rows
		x.bytes -= blocks[i].bytes
		blocks, i = slices.Delete(blocks, i, i+1), i-1
		x.groups[s.key.clone()] = blocks
	}
	blocks[i].isStale = true
}

// aggregate sets acc to the aggregate of the current group. It returns false, and does nothing,
// if the group has few rows.
func (x *rowBlocks) aggregate(s *scope, acc unsafe.Pointer) bool {
	blocks := x.groups[s.key]
	if x.rows.keyIndex(s).count(s.key) <= fewRows {
		for _, b := range blocks {
			x.bytes -= b.bytes
		}
		delete(x.groups, s.key)
		return false
	}

	if blocks == nil {
		blocks = []rowBlock{{isStale: true}}
	}
	for i, isFirst := 0, true; i < len(blocks); i++ {
		if blocks[i].isStale {
			blocks = x.rebuild(s, blocks, i)
			x.groups[s.key.clone()] = blocks
		}
		if blocks[i].acc != nil {
			x.agg.merge(acc, blocks[i].acc, isFirst)
			isFirst = false
		}
	}
	return true
}

// rebuild replaces block i by new ones for the rows up to the next block.
func (x *rowBlocks) rebuild(s *scope, blocks []rowBlock, i int) []rowBlock {
	keys, compare := x.rows.keys.sub, x.rows.index.compare
	fresh := []rowBlock{{first: blocks[i].first}}
	x.rows.each(s, course{start: blocks[i].first}, func(k, row unsafe.Pointer) bool {
		if i+1 < len(blocks) && compare(k, blocks[i+1].first) >= 0 {
			return false
		}
		b := &fresh[len(fresh)-1]
		if keys.hash(k)%blockRows == 0 && (b.first == nil || b.acc != nil) {
			fresh = append(fresh, rowBlock{first: keys.New()})
			b = &fresh[len(fresh)-1]
			keys.Copy(b.first, k)
			if keys.own != nil {
				keys.own(b.first)
			}
		}
		isFirst := b.acc == nil
		if isFirst {
			b.acc = x.acc.New()
		}
		x.agg.add(b.acc, row, isFirst)
		return true
	})

	x.bytes -= blocks[i].bytes
	for n := range fresh {
		b := &fresh[n]
		b.bytes = int64(unsafe.Sizeof(*b)) + footprint.Object(keys.Size()) + footprint.Object(x.acc.Size())
		if x.sizer != nil && b.acc != nil {
			b.bytes += int64(x.sizer.Of(b.acc))
		}
		x.bytes += b.bytes
	}
	return slices.Replace(blocks, i, i+1, fresh...)
}
