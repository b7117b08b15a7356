package interval

import "github.com/flyball-stream/flyball/dataflow/operator"

// Due implements [operator.Waiter].
func (j *join) Due() operator.Timestamp {
	if j.parking.isInUse {
		return operator.Timestamp(j.parking.queue.Next())
	}
	return operator.Timestamp(j.queue.Next())
}
