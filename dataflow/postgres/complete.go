package postgres

import (
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
)

var _ interface {
	operator.Loader
	operator.TableLoader
} = (*source)(nil)

// TablesAt implements [operator.Loader]. The tables are complete between two transactions, if all have been read.
func (s *source) TablesAt(offset []byte) operator.TableStatus {
	at, err := position.DecodeHead(offset) // it fails for a feed that has read nothing
	status := operator.TableStatus{IsLoading: err != nil || at.Loading || at.Open != 0}
	switch example := s.badRow.Load(); {
	case at.BadRows == 0:
	case example == nil: // a reread will find them
		status.IsLoading = true
	default:
		status.BadRows = operator.BadRows{Count: at.BadRows, Example: *example}
	}
	return status
}

// CompleteAt implements [operator.TableLoader] for the command keep, whose views must not wait for each other's tables.
// The results of other flows always show one moment.
func (s *source) CompleteAt(offset []byte) (steps []string) {
	if !s.readsMarks() {
		return nil
	}
	at, err := s.decode(offset)
	if err != nil || at.Open != 0 {
		return nil
	}
	for step, t := range at.Tables {
		if !t.IsLoading() && t.Bad.Count == 0 {
			steps = append(steps, step)
		}
	}
	return steps
}
