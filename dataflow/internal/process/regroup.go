package process

import (
	"slices"
	"sort"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/footprint"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/table"
)

// regroup is the processor of a Regroup that stores rows. Its values are the accumulators of the groups.
type regroup struct {
	rowWriter
	agg    *Aggregate
	in     updateLayout
	rows   *MapCell
	blocks *rowBlocks // nil if the aggregate has no Merge
}

// NewRegroup returns the operator of a Regroup whose aggregate has no Subtract.
func NewRegroup(spec *Spec, a *Aggregate) *Operator {
	in := layoutOfUpdate(operator.ViewOf(spec.In).Value.Reflect())
	r := &regroup{
		rowWriter: newRowWriter(spec, a.state(spec, "groups", kindProperty("groups of stored rows"))),
		agg:       a, in: in, rows: NewMapCell(Handle{name: "groups/rows", value: in.row.Reflect()}, in.key.Reflect()),
	}
	return spec.newOperator(r, r.process, nil)
}

func (r *regroup) bind(s *Scope, b *state.Backend) error {
	if err := r.rowWriter.bind(s, b); err != nil {
		return err
	}
	if r.agg.Merge != nil {
		r.blocks = newRowBlocks(b, r.rows, r.agg)
	}
	return r.rows.bind(s, b)
}

func (r *regroup) process(update unsafe.Pointer) (err error) {
	s, key, row := r.s, update, unsafe.Add(update, r.in.after)
	kind, known := *(*table.ChangeKind)(unsafe.Add(update, r.in.kind)), r.rows.get(s, key) != nil
	CountUnknown(s, known, kind)
	if kind == table.Deleted {
		err = r.rows.Delete(s, key)
	} else {
		err = r.rows.Put(s, key, row)
	}
	if err != nil || kind == table.Deleted && !known {
		return err
	}
	if r.blocks != nil {
		r.blocks.invalidate(s, key)
	}

	acc, created := r.values.Update(s.entry, s.hash)
	if !created {
		r.setResult(r.before, r.agg, acc)
	}
	has := !known && r.agg.Commutative
	if has {
		r.agg.Add(acc, row, created)
	} else if has = r.blocks != nil && r.blocks.aggregate(s, acc); !has {
		r.rows.Each(s, Range{}, func(_, row unsafe.Pointer) bool {
			r.agg.Add(acc, row, !has)
			has = true
			return true
		})
	}

	if has {
		r.setResult(r.after, r.agg, acc)
	} else {
		r.values.Delete(s.entry, s.hash)
	}
	r.write(!created, has)
	return nil
}

// rowBlocks caches partial aggregates for the large groups of a dataflow.Regroup that stores rows. A
// group's rows are divided into blocks in the order of their keys, so that a change aggregates one
// block again and merges the others.
//
// Invariant: a block begins at each key whose hash is a multiple of blockRows. So the blocks, and
// with them the rounding of floats, depend only on the rows, and the cache may be dropped at any time.
type rowBlocks struct {
	rows   *MapCell
	agg    *Aggregate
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

func newRowBlocks(b *state.Backend, rows *MapCell, a *Aggregate) *rowBlocks {
	x := &rowBlocks{rows: rows, agg: a, acc: raw.TypeOf(a.Acc), sizer: codec.SizerOf(a.Acc)}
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
func (x *rowBlocks) invalidate(s *Scope, rowKey unsafe.Pointer) {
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
func (x *rowBlocks) aggregate(s *Scope, acc unsafe.Pointer) bool {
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
			x.agg.Merge(acc, blocks[i].acc, isFirst)
			isFirst = false
		}
	}
	return true
}

// rebuild replaces block i by new ones for the rows up to the next block.
func (x *rowBlocks) rebuild(s *Scope, blocks []rowBlock, i int) []rowBlock {
	keys, compare := x.rows.keys.sub, x.rows.index.compare
	fresh := []rowBlock{{first: blocks[i].first}}
	x.rows.Each(s, Range{Start: blocks[i].first}, func(k, row unsafe.Pointer) bool {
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
		x.agg.Add(b.acc, row, isFirst)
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
