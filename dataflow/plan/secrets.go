package plan

import "github.com/flyball-stream/flyball/dataflow/operator"

// Conceal returns an error of the step without the values that it quotes, if the step has secrets. The step may be nil.
func (s *Step) Conceal(err error) error {
	if s != nil && s.HasSecrets {
		return operator.ConcealQuoted(err)
	}
	return err
}
