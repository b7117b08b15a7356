package meter

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/governor/estimate"
)

// Calls shows the calls of a task's steps to other goroutines, also while a call does not return.
type Calls struct {
	Behind atomic.Int64 // records of the current batch that wait behind the current call
	Unsent atomic.Int64 // records in the output buffer that waits for credit
	Batch  atomic.Int64 // records in the latest batch that the task has received

	current atomic.Int64 // the call that is under way, as Swap takes it

	mu    sync.Mutex
	costs []stats.Cost // by step
}

// A Call is the start and the size of a call, packed into one word. The zero value is no call.
type Call int64

const callBits = 16

// NewCall returns a call of some records that begins at a monotonic time in nanoseconds.
func NewCall(began int64, records int) Call {
	return Call(began/int64(time.Millisecond)<<callBits | int64(min(records, 1<<callBits-1)))
}

// Swap sets the call that is under way. It returns the one before, which is the caller's in a chain of steps.
func (c *Calls) Swap(call Call) Call { return Call(c.current.Swap(int64(call))) }

// Current returns the call that is under way.
func (c *Calls) Current() Call { return Call(c.current.Load()) }

// SetCost records the model of a step.
func (c *Calls) SetCost(step int, cost stats.Cost) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.costs) <= step {
		c.costs = append(c.costs, stats.Cost{})
	}
	c.costs[step] = cost
}

// Costs returns the models of some number of steps.
func (c *Calls) Costs(steps int) []stats.Cost {
	c.mu.Lock()
	defer c.mu.Unlock()
	costs := make([]stats.Cost, steps)
	copy(costs, c.costs)
	return costs
}

// Backlog returns the backlog of a task for which some batches wait.
func (m *Meter) Backlog(now int64, batches int) stats.Backlog {
	c := &m.Calls
	call := c.current.Load()
	b := stats.Backlog{Step: int(m.Step.Load()), Called: call & (1<<callBits - 1), Unsent: c.Unsent.Load()}
	b.Records = b.Called + c.Behind.Load() + int64(batches)*c.Batch.Load()
	if _, isBlocked := m.Blocked.Began.Since(); b.Called > 0 && !isBlocked {
		b.Calling = max(0, time.Duration(now)-time.Duration(call>>callBits)*time.Millisecond)
	}
	return b
}

// Costs has the latest model of the calls of each step on a host. A task that joins starts with it, because a slow step
// takes seconds to learn it. Any goroutine may call the methods, and the zero value is ready to use.
type Costs struct {
	mu     sync.Mutex
	byStep map[string]estimate.Calls
}

// Store records the model of a step.
func (c *Costs) Store(step string, calls estimate.Calls) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byStep == nil {
		c.byStep = map[string]estimate.Calls{}
	}
	c.byStep[step] = calls
}

// Load returns the latest model of a step, or an empty one.
func (c *Costs) Load(step string) estimate.Calls {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.byStep[step]
}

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

// Silence returns for how long no call had returned at the latest SetLoad, even if the step does not wait yet.
func (s *Service) Silence() time.Duration { return time.Duration(s.silent.Load()) }

// Read returns the load of the step, without its name and its waits.
func (s *Service) Read() stats.Calling {
	c := stats.Calling{Concurrency: int(s.concurrency.Load()), Latency: time.Duration(s.latency.Load())}
	if _, waits := s.Awaited.Began.Since(); waits {
		c.Silent = time.Duration(s.silent.Load())
	}
	return c
}
