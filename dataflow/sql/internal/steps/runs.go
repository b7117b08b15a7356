package steps

import (
	"iter"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// runs has records of a [backlog] by key. A step then reads and writes the state of a key once for all its records,
// which keep their order.
type runs struct {
	keys    []row.Row // in the order of their first records
	ends    []runEnds // by the index of the key
	indexes map[row.Row]int32
	records []runRecord
	taken   int // keys whose records have been passed on
}

type runEnds struct{ first, last int32 }

type runRecord struct {
	Change
	port int32
	next int32 // the index of the next record with the same key
}

func (r *runs) add(port int, key row.Row, c Change) {
	at := int32(len(r.records))
	r.records = append(r.records, runRecord{Change: c, port: int32(port)})
	if i, ok := r.indexes[key]; ok {
		r.records[r.ends[i].last].next, r.ends[i].last = at, at
		return
	}
	if r.indexes == nil {
		r.indexes = map[row.Row]int32{}
	}
	r.indexes[key] = int32(len(r.keys))
	r.keys, r.ends = append(r.keys, key), append(r.ends, runEnds{at, at})
}

// next returns the records of the next key, with their inputs.
func (r *runs) next() iter.Seq2[int, Change] {
	ends := r.ends[r.taken]
	r.taken++
	return func(yield func(int, Change) bool) {
		for i := ends.first; yield(int(r.records[i].port), r.records[i].Change) && i != ends.last; {
			i = r.records[i].next
		}
	}
}

// reset forgets all records, and keeps the memory.
func (r *runs) reset() {
	clear(r.indexes)
	clear(r.keys)
	clear(r.records)
	r.keys, r.ends, r.records, r.taken = r.keys[:0], r.ends[:0], r.records[:0], 0
}
