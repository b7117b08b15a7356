package call

import (
	"context"
	"errors"
	"time"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Config describes a step that calls a service.
type Config struct {
	In, Out operator.View
	// Results and Failures are the pools of the output ports 0 and 1. Without Failures, the first
	// failed call fails the task.
	Results, Failures operator.Shape
	// Do makes one attempt, and sets *results. It may reuse their memory.
	Do func(ctx context.Context, records raw.Slice, results *raw.Slice) error

	Size        int // most records in a call
	Concurrency int
	Attempts    int
	Timeout     time.Duration // of an attempt
}

const (
	// reorder is the number of calls that a subtask holds for each that may be open. Results wait
	// for earlier ones, so without spare calls a slow one would stop all others.
	reorder = 16
	// recordBytes is the memory that a large call may take for each of its records.
	recordBytes = 4 << 10
	// callBytes is the memory of a call without its records, and stackBytes that of a worker.
	callBytes, stackBytes = 256, 16 << 10
)

// fullBytes returns the memory at which a call is full, however few records it has.
func (c *Config) fullBytes() int64 { return max(operator.BatchBytes, int64(c.Size)*recordBytes) }

// fixedBytes returns the memory of a record with its time and its result, without what they point at.
func (c *Config) fixedBytes() int64 { return int64(c.In.Value.Size() + 8 + c.Out.Value.Size()) }

// heldBytes returns the memory for the calls that a subtask holds.
func (c *Config) heldBytes() int64 {
	each := c.fullBytes()
	if codec.SizerOf(c.In.Value.Reflect()) == nil && codec.SizerOf(c.Out.Value.Reflect()) == nil {
		each = min(each, reorder*(callBytes+int64(c.Size)*c.fixedBytes()))
	}
	return int64(c.Concurrency) * each
}

// Buffers returns the memory that a subtask may need.
func (c *Config) Buffers() int64 { return c.heldBytes() + int64(c.Concurrency)*stackBytes }

var errPanicked = errors.New("the function has panicked")

// traceAttempts gives each attempt a span. The function gets its context.
func (c *Config) traceAttempts(trace operator.Tracer, step string) {
	do, name := c.Do, "call "+step
	c.Do = func(ctx context.Context, records raw.Slice, results *raw.Slice) error {
		ctx, end := trace(ctx, name, nil)
		err := errPanicked
		defer func() { end(err) }()
		err = do(ctx, records, results)
		return err
	}
}
