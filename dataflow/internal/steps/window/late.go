package window

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A lateOutlet emits late records and counts them under "late".
type lateOutlet struct {
	operator.UntypedOutlet
	port    int
	count   int // late records since the last flush
	between int // records in no window since the last flush, which are not emitted
}

func newLateOutlet(pool operator.Shape, port int) lateOutlet {
	return lateOutlet{UntypedOutlet: operator.NewUntypedOutlet(pool, port), port: port}
}

// add adds record i of a batch, which is at v.
func (l *lateOutlet) add(in *operator.UntypedKeyed, i int, v unsafe.Pointer, out operator.Outbox) error {
	l.count++
	operator.ReportLate(out, in.Batch(), i, l.port)
	return l.Put(v, in.Times[i], out)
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
