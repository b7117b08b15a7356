package share

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// NewReader returns an operator that applies the updates of port 1 to a copy, and gives the records of port 0 to an
// operator that reads the copy. That one has no method but Process.
func NewReader(rows *Copy, records operator.Operator) operator.Operator {
	return &reader{rows, records}
}

type reader struct {
	rows    *Copy
	records operator.Operator
}

func (r *reader) Open(rt *operator.Runtime) error {
	rt.State.Derive(state.Derivation{Memory: r.rows.memory})
	return nil
}

func (r *reader) Process(port int, b operator.Batch, out operator.Outbox) error {
	if port == 0 {
		return r.records.Process(0, b, out)
	}
	l := r.rows.layout
	in := l.updates.Records(b)
	for i := range in.Len() {
		update := l.updates.Value.At(in.Values, i)
		if key, row := unsafe.Add(update, l.keyAt), l.rowOf(update); row == nil {
			r.rows.delete(key)
		} else {
			r.rows.put(key, row)
		}
	}
	in.Release()
	return nil
}
