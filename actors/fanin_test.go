package actors

import (
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestInputsShareCredit adds up the credit that tasks with many inputs grant, and compares it with the bound.
func TestInputsShareCredit(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		const tasks = 16
		r := runJob(t, Config{Parallelism: tasks}, countSlowly(newLedger[operator.Entry[int, int64]]()))
		time.Sleep(time.Second)
		var granted int64
		for _, task := range r.Stats().Tasks {
			for _, w := range task.Governed.Windows {
				granted += int64(w.Bytes + operator.BatchBytes)
			}
		}
		if bound := r.Bound().InFlight; granted != bound || bound != tasks*9<<20 {
			t.Errorf("%d bytes are granted and the bound has %d, want 9 MiB for each task", granted, bound)
		}
		r.end(true)
	})
}
