package meter

import (
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Service shows how one step of a task waits for the service that it calls.
type Service struct {
	Awaited                      Span // its part of [Meter.Awaiting]
	concurrency, latency, silent atomic.Int64
}

// SetLoad records the load of the step.
func (s *Service) SetLoad(l operator.CallLoad) {
	s.concurrency.Store(int64(l.Concurrency))
	s.latency.Store(int64(l.Latency))
	s.silent.Store(int64(l.Silent))
}

// Read returns the load of the step, without its name and its waits.
func (s *Service) Read() stats.Calling {
	c := stats.Calling{Concurrency: int(s.concurrency.Load()), Latency: time.Duration(s.latency.Load())}
	if _, waits := s.Awaited.Began.Since(); waits {
		c.Silent = time.Duration(s.silent.Load())
	}
	return c
}
