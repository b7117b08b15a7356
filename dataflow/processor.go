package dataflow

import (
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// newProcessor returns the operator, without inputs, and the context of a user's processor that
// inspect has accepted.
func newProcessor[K comparable, U any](
	user any, pool *operator.Pool[U], hash func(K) uint64,
) (*process.Operator, *Context[K, U]) {
	c := &Context[K, U]{}
	m := process.New(&c.s, unsafe.Pointer(&c.key), raw.ByPointer(hash), pool, user)
	if t, ok := user.(TimerProcessor[K, U]); ok {
		m.HandleTimers(func(at time.Time) error { return t.OnTimer(c, at) })
	}
	if t, ok := user.(ProcessingTimerProcessor[K, U]); ok {
		m.HandleProcessingTimers(func(at time.Time) error { return t.OnProcessingTimer(c, at) })
	}
	return m, c
}
