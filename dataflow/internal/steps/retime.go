package steps

import (
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Retime returns an operator that gives each record the event time that of returns for it. Batch is a
// nil pointer of the type of its batches.
func Retime(batch operator.Batch, of func(record unsafe.Pointer) time.Time) operator.Operator {
	return &retime{operator.ViewOf(batch), of, operator.MinTimestamp}
}

type retime struct {
	operator.View
	of     func(record unsafe.Pointer) time.Time
	latest operator.Timestamp // since the last call of TakeLatest
}

func (r *retime) Process(_ int, b operator.Batch, out operator.Outbox) error {
	if err := r.stamp(r.Records(b)); err != nil {
		return err
	}
	return out.Emit(0, b)
}

func (r *retime) stamp(in *operator.UntypedRecords) (err error) {
	i := 0
	defer operator.GuardUntyped(&err, &i, r.Value, &in.Values)
	for ; i < len(in.Times); i++ {
		record := r.Value.At(in.Values, i)
		t := r.of(record)
		at := operator.TimestampOf(t)
		if at <= operator.MinTimestamp+1 || at >= operator.MaxTimestamp-1 {
			return operator.Permanent(operator.Errorf("record %s: the event time %v is zero or outside the years "+
				"1678 to 2261; remove such records with Filter or TryMap before the step",
				operator.Quote(r.Value.Value(record)), t))
		}
		in.Times[i], r.latest = at, max(r.latest, at)
	}
	return nil
}

// TakeLatest implements [operator.Stamper].
func (r *retime) TakeLatest() (at operator.Timestamp) {
	at, r.latest = r.latest, operator.MinTimestamp
	return at
}
