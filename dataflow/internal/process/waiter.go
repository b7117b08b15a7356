package process

import "github.com/flyball-stream/flyball/dataflow/operator"

// Due implements [operator.Waiter]. It includes deleted timers, because to skip them it would have to read state.
func (m *Operator) Due() operator.Timestamp {
	event, at := &m.s.eventClock, operator.MaxTimestamp
	if event.timers.table != nil {
		at = operator.Timestamp(timersIn(event.timers.queue).Next())
	}
	for _, e := range event.expiries {
		at = min(at, e.next())
	}
	if m.sorter != nil {
		for _, in := range m.sorter.inputs {
			if in != nil {
				at = min(at, operator.Timestamp(ticketsIn(in.queue).Next()))
			}
		}
	}
	return at
}
