package steps

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A consolidator adds up the weights of equal records that a calc makes of one batch. So an update of columns that the
// next step does not read ends in the calc, and several updates of a row become one. Nothing is held between batches.
type consolidator struct {
	records []record // in the order of their first arrival
	indexes map[[2]row.Row]int
	bytes   int
}

// A record is an element of a calc's output.
type record struct {
	key row.Row
	Change
	at operator.Timestamp
}

// recordBytes is the memory of a record in a batch, without the rows.
const recordBytes = 56

func (r record) size() int { return recordBytes + len(r.key) + len(r.Row) }

// maxConsolidated limits the bytes of a consolidator's records.
const maxConsolidated = 1 << 20

// hasRetractions reports whether a batch takes rows back. Other batches, as in a load, have nothing to
// cancel.
func hasRetractions(b operator.Batch) bool {
	switch b := b.(type) {
	case *operator.Records[Change]:
		return slices.ContainsFunc(b.Values, func(c Change) bool { return c.Weight < 0 })
	case *operator.Records[dataflow.Update[row.Row, int64]]:
		return slices.ContainsFunc(b.Values, func(u dataflow.Update[row.Row, int64]) bool { return u.After < u.Before })
	case *operator.Records[Update]:
		return slices.ContainsFunc(b.Values, func(u Update) bool { return u.Kind != dataflow.Inserted })
	}
	return false
}

// add adds a record, and reports whether there is room for more.
func (s *consolidator) add(r record) (hasRoom bool) {
	id := [2]row.Row{r.key, r.Row}
	if i, ok := s.indexes[id]; ok {
		s.records[i].Weight += r.Weight
		return true
	}
	if s.indexes == nil {
		s.indexes = map[[2]row.Row]int{}
	}
	s.indexes[id] = len(s.records)
	s.records, s.bytes = append(s.records, r), s.bytes+r.size()
	return s.bytes < maxConsolidated
}

// drain passes on the records that have a weight, and forgets all.
func (s *consolidator) drain(emit func(record)) {
	for _, r := range s.records {
		if r.Weight != 0 {
			emit(r)
		}
	}
	if cap(s.records) > 16*len(s.records) { // a large map takes long to clear
		*s = consolidator{}
	}
	clear(s.indexes)
	clear(s.records)
	s.records, s.bytes = s.records[:0], 0
}
