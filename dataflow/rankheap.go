package dataflow

import (
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// fetchingRanks returns the option that makes a rankOperator of the processor of a rank with n places.
func fetchingRanks(n int) Option {
	return func(s *plan.Step) {
		newProcessor := s.New
		s.New = func() operator.Operator {
			m := newProcessor().(*process.Operator)
			rows, slots := m.User.(interface {
				heap() (rows, slots *process.MapCell)
			}).heap()
			return process.NewRankOperator(m, rows, slots, n)
		}
	}
}
