package steps

import (
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// ReleaseEvery returns an operator that emits the records of op, an operator of [Latest], d of
// processing time after the first of them has come. Records that come with key groups, as in a
// restore, wait for d from then on.
func ReleaseEvery(op operator.Operator, d time.Duration) operator.Operator {
	return &every{releaser: op.(releaser), delay: d, due: operator.MaxTimestamp}
}

// A releaser holds records back until Finish is called, which may happen many times.
type releaser interface {
	operator.Operator
	operator.Opener
	operator.Stateful
	operator.Holder
	operator.Finisher
}

type every struct {
	releaser
	rt    *operator.Runtime
	delay time.Duration
	due   operator.Timestamp // of the next release
}

func (e *every) Open(rt *operator.Runtime) error {
	e.rt = rt
	if err := e.releaser.Open(rt); err != nil {
		return err
	}
	rt.State.Derive(state.Derivation{Add: func([]int) { e.schedule() }})
	return nil
}

// Derives reports that the operator reads all entries of the key groups that it gets; see [operator.Derives].
func (e *every) Derives() bool { return true }

// ExplainHold says why the operator holds the watermark back, and what to do about it.
func (e *every) ExplainHold() (by, remedy string) { return heldBy, heldRemedy }

func (e *every) schedule() {
	if e.rt.State.Entries() > 0 {
		e.due = min(e.due, e.rt.Now().Add(e.delay))
	}
}

func (e *every) Process(port int, b operator.Batch, out operator.Outbox) error {
	if err := e.releaser.Process(port, b, out); err != nil {
		return err
	}
	if e.delay == 0 {
		return e.Finish(out)
	}
	e.schedule()
	return nil
}

func (e *every) Next() operator.Timestamp { return e.due }

func (e *every) Wake(_ operator.Timestamp, out operator.Outbox) error {
	e.due = operator.MaxTimestamp
	return e.Finish(out)
}
