package postgres

import "github.com/flyball-stream/flyball/dataflow/postgres/internal/apply"

// noteMerge counts keys that the table does not keep apart, and warns once of each kind.
func (s *sink) noteMerge(m apply.Merge) {
	s.site.LeaveOut(m.Counter, m.Keys,
		"key columns whose type and collation keep the keys apart; the log has an example")
	if _, isKnown := s.merges.LoadOrStore(m.Counter, true); !isKnown {
		s.site.Log.Warn("the table may lack rows, because it does not keep all keys of the flow apart", "err", m.Err)
	}
}
