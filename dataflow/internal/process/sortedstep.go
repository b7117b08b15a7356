package process

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A sortedStep passes records to an operator in the order of event time. Its processor has nothing but the held
// records.
type sortedStep struct {
	*Operator
	inner operator.Operator

	batch *operator.UntypedKeyed // released records of one input, or nil
	port  int                    // of the batch
}

// NewSortedStep returns an operator that passes the records of step s to inner in the order of event time.
func NewSortedStep(
	inner operator.Operator, p *Config, hash func(key unsafe.Pointer) uint64, g *plan.Graph, s *plan.Step,
) operator.Operator {
	first := s.Inputs[0]
	key := operator.ViewOf(g.Steps[first.From].Outputs[first.Port].New()).Key.New()
	o := &sortedStep{Operator: New(&Scope{}, key, hash, s.Outputs[0], nil), inner: inner}
	o.Configure(p)
	for port, in := range s.Inputs {
		shape := g.Steps[in.From].Outputs[in.Port]
		o.AddInput(shape.New(), func(record unsafe.Pointer) error {
			o.add(port, shape, record)
			return nil
		})
	}
	return o
}

// add adds the record in progress to the batch. An error of the operator goes to the scope, because it names its own
// record.
func (o *sortedStep) add(port int, shape operator.Shape, record unsafe.Pointer) {
	if o.batch != nil && (o.port != port || o.batch.Full()) {
		o.s.outErr = o.pass(nil)
	}
	in := &o.inputs[port]
	if o.batch == nil {
		o.batch, o.port = in.Keyed(shape.New()), port
	}
	b := o.batch
	in.Key.Append(&b.Keys, o.s.typedKey)
	in.Value.Append(&b.Values, record)
	b.Hashes, b.Times = append(b.Hashes, o.s.hash), append(b.Times, o.s.At)
}

// pass passes the batch to the operator, unless there has been an error.
func (o *sortedStep) pass(err error) error {
	b := o.batch
	if err != nil || b == nil {
		return err
	}
	o.batch = nil
	return o.inner.Process(o.port, b.Batch(), o.s.out)
}

func (o *sortedStep) Process(port int, b operator.Batch, out operator.Outbox) error {
	return o.pass(o.Operator.Process(port, b, out))
}

func (o *sortedStep) Watermark(at operator.Timestamp, out operator.Outbox) error {
	return o.pass(o.Operator.Watermark(at, out))
}

func (o *sortedStep) OpenState(b *state.Backend) error {
	if err := o.inner.(operator.Stateful).OpenState(b); err != nil {
		return err
	}
	return o.Operator.OpenState(b)
}

func (o *sortedStep) Open(rt *operator.Runtime) error {
	if err := o.inner.(operator.Opener).Open(rt); err != nil {
		return err
	}
	return o.Operator.Open(rt)
}
