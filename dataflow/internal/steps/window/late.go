package window

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A lateOutlet emits late records and counts them under "late".
type lateOutlet struct {
	operator.UntypedOutlet
	count   int // late records since the last flush
	between int // records in no window since the last flush, which are not emitted
}

func newLateOutlet(pool operator.Shape, port int) lateOutlet {
	return lateOutlet{UntypedOutlet: operator.NewUntypedOutlet(pool, port)}
}

func (l *lateOutlet) add(v unsafe.Pointer, at operator.Timestamp, out operator.Outbox) error {
	l.count++
	return l.Put(v, at, out)
}

func (l *lateOutlet) flush(rt *operator.Runtime, out operator.Outbox) error {
	if l.between > 0 && rt.Count != nil {
		rt.Count("between windows", l.between)
	}
	l.between = 0
	if l.count == 0 {
		return nil
	}
	if rt.Count != nil {
		rt.Count("late", l.count)
	}
	l.count = 0
	return l.Flush(out)
}
