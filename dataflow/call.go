package dataflow

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/internal/steps/call"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Call replaces every record v with f(ctx, v), where f waits for a service. Each subtask
// calls f from many goroutines at a time; see [Concurrency]. Results keep the order and
// the event times of their records.
//
// F must return when ctx ends: after the [Timeout], or when the flow does. After an error
// the call is repeated, unless the error is [operator.Permanent]; see [Attempts]. If the
// last attempt fails, the record goes to the second stream. If no step consumes that, the
// error fails the flow.
//
// If the program has a provider of OpenTelemetry, each attempt has a span, which is in ctx.
//
// A commit waits for the open calls. So each result counts once, but after a failure
// the calls since the last commit are made again. A service that changes something
// should recognize repeated requests, for example by an ID in the record.
func Call[T, U any](
	s Stream[T], name string, f func(context.Context, T) (U, error), opts ...CallOption,
) (Stream[U], Stream[Failure[T]]) {
	s.g.Need(name, "function", f)
	good, bad := operator.NewPool[U](), operator.NewPool[Failure[T]]()
	calling := &plan.Step{Name: name, Verb: plan.Call, Kind: "call", Outputs: []operator.Shape{good, bad}}
	at := addCall(s.port, calling, call.Config{
		In: operator.ViewOf((*operator.Records[T])(nil)), Size: 1,
		Do: func(ctx context.Context, records raw.Slice, results *raw.Slice) error {
			u, err := f(ctx, *(*T)(records.Data))
			*results = raw.SliceOf(append(raw.Typed[U](*results)[:0], u))
			return err
		},
	}, opts)
	return Stream[U]{port{g: s.g, step: at}, good}, Stream[Failure[T]]{port{g: s.g, step: at, port: 1}, bad}
}

// CallBatch is like [Call] for a service that takes up to size records in one request. F
// returns one result for each record, in the same order. It must neither change nor keep
// its slice. An error applies to all records of the call.
//
// A call that is not full starts after 5 ms, or at a commit. A call is also full when
// its records take size × 4 KiB of memory, and at least 64 KiB.
func CallBatch[T, U any](
	s Stream[T], name string, size int, f func(context.Context, []T) ([]U, error), opts ...CallOption,
) (Stream[U], Stream[Failure[T]]) {
	s.g.Need(name, "function", f)
	good, bad := operator.NewPool[U](), operator.NewPool[Failure[T]]()
	calling := &plan.Step{Name: name, Verb: plan.Call, Kind: "call batch", Outputs: []operator.Shape{good, bad}}
	at := addCall(s.port, calling, call.Config{
		In: operator.ViewOf((*operator.Records[T])(nil)), Size: size,
		Do: func(ctx context.Context, records raw.Slice, results *raw.Slice) error {
			us, err := f(ctx, raw.Typed[T](records))
			if err == nil {
				*results = raw.SliceOf(append(raw.Typed[U](*results)[:0], us...))
			}
			return err
		},
	}, opts)
	return Stream[U]{port{g: s.g, step: at}, good}, Stream[Failure[T]]{port{g: s.g, step: at, port: 1}, bad}
}

// A CallOption adjusts a step of [Call] or [CallBatch]. An [Option] is one, too.
type CallOption interface{ adjustCall(*callSettings) }

type callSettings struct {
	call.Config
	step []Option
}

type callOption func(*callSettings)

func (o callOption) adjustCall(s *callSettings) { o(s) }

func (o Option) adjustCall(s *callSettings) { s.step = append(s.step, o) }

// Concurrency sets how many calls each subtask has open at most. The default is 64. A
// subtask makes at most n calls in the time that one takes.
func Concurrency(n int) CallOption { return callOption(func(s *callSettings) { s.Concurrency = n }) }

// Timeout sets the time after which the context of an attempt ends, or up to 1 % later.
// The default is 30 s.
func Timeout(d time.Duration) CallOption { return callOption(func(s *callSettings) { s.Timeout = d }) }

// Attempts sets how often a call is tried before it fails. The default is 3. The pause
// between two attempts doubles from at most 100 ms to at most 5 s.
func Attempts(n int) CallOption { return callOption(func(s *callSettings) { s.Attempts = n }) }

// maxCalls limits the concurrency and the size of calls, so that their memory is a number.
const maxCalls = 1 << 16

// addCall adds a step that calls a service, and returns its index.
func addCall(in port, s *plan.Step, cfg call.Config, opts []CallOption) int {
	g, set := in.g, callSettings{Config: cfg}
	set.Concurrency, set.Timeout, set.Attempts = 64, 30*time.Second, 3
	for _, o := range opts {
		if g.Need(s.Name, "option", o) {
			o.adjustCall(&set)
		}
	}
	g.failIf(s.Name, set.check())
	g.WarnIfTiny(s.Name, "option Timeout", set.Timeout)

	set.Results, set.Out = s.Outputs[0], operator.ViewOf(s.Outputs[0].New())
	s.Spare, s.Buffers = 1, set.Buffers()
	at := g.add(s, []port{in}, set.step)
	s.New = func() operator.Operator {
		cfg := set.Config
		if g.consumed(at, 1) { // only a complete graph shows that
			cfg.Failures = s.Outputs[1]
		}
		return call.New(cfg)
	}
	return at
}

func (s *callSettings) check() error {
	var errs []error
	if s.Size < 1 || s.Size > maxCalls {
		errs = append(errs, fmt.Errorf("a call of %d records: want 1 to %d", s.Size, maxCalls))
	}
	if s.Concurrency < 1 || s.Concurrency > maxCalls {
		errs = append(errs, fmt.Errorf("option Concurrency: %d is not between 1 and %d", s.Concurrency, maxCalls))
	}
	if s.Timeout <= 0 {
		errs = append(errs, fmt.Errorf("option Timeout: %v: want more than 0", s.Timeout))
	}
	if s.Attempts < 1 {
		errs = append(errs, fmt.Errorf("option Attempts: %d: want 1 or more; the first call counts", s.Attempts))
	}
	return errors.Join(errs...)
}
