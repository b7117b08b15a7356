package steps

import (
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// NeedsOnlyBest reports whether [Top.AddBest] can take the place of [Top.Add], as for DISTINCT ON of a stream.
func (d *Top) NeedsOnlyBest() bool {
	return d.Appends && d.Rank == "row_number" && d.Offset == 0 && d.Limit == 1 && len(d.Order) > 0 && d.Closing == nil
}

// AddBest adds a step that stores only the best row of each key. Its state has another form than with [Top.Add].
func (d *Top) AddBest(in Keyed, name string, opts ...dataflow.Option) Stream {
	return dataflow.Process(in, name, func() *best {
		return &best{Top: d, sorter: d.newSorter(), leaders: dataflow.NewValue[leader]("leader", query(d.Query))}
	}, visited(opts)...)
}

// A best overwrites the row of a key with a better one. So it retracts the old row at once. It emits the new one at the
// barrier.
//
// The overwriting is safe because state encodes an entry for a running checkpoint before it hands it out. Emitted rows
// are copies.
type best struct {
	*Top
	visitor
	sorter
	leaders dataflow.Value[leader]
	spare   []byte // see memoryFor
	rows    row.Builder
}

// A leader is the best row of a key.
type leader struct {
	Item    []byte // its sort key, followed by the row
	Cut     int32  // the length of the sort key
	IsShown bool   // it has been emitted
}

// Process implements [dataflow.Processor].
func (b *best) Process(c *context, in Change) error {
	old, found, err := b.leaders.Lookup(c)
	check(err)
	switch b.reason {
	case listing:
		if old.IsShown {
			b.emit(c, old, 1)
		}
		return nil
	case settling:
		b.emit(c, old, 1)
		old.IsShown = true
		return b.leaders.Set(c, old)
	}

	key, r := b.split(in.Row)
	if last := text(old.Item[:old.Cut]); found && (key > last || key == last && string(r) >= text(old.Item[old.Cut:])) {
		return nil
	}
	if old.IsShown {
		b.emit(c, old, -1)
	}
	if old.IsShown || !found {
		b.touch(c.Key())
	}
	item := b.memoryFor(old.Item, len(key)+len(r))
	copy(item[copy(item, key):], r)
	return b.leaders.Set(c, leader{Item: item, Cut: int32(len(key))})
}

// memoryFor returns the memory of the old item if a size suits it. Otherwise it returns a buffer with room for a
// slightly longer row, which state copies with its capacity.
func (b *best) memoryFor(old []byte, size int) []byte {
	if size <= cap(old) && size > cap(old)/2 {
		return old[:size]
	}
	room := size + size/8
	if cap(b.spare) < room {
		b.spare = make([]byte, room)
	}
	return b.spare[:size:room]
}

func (b *best) emit(c *context, l leader, weight int64) {
	buf := append(b.rows.Begin(), l.Item[l.Cut:]...)
	if b.ShowsRank {
		buf = row.Append(buf, row.IntOf(1))
	}
	c.Emit(Change{b.rows.End(buf), weight})
}
