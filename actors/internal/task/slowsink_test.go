package task_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A roundTrip is a sink whose calls take as long for one record as for many.
type roundTrip struct {
	took           time.Duration
	calls, records *atomic.Int64
}

func (roundTrip) Delivery() operator.Delivery                      { return operator.Idempotent }
func (roundTrip) Recover(context.Context, operator.Recovery) error { return nil }
func (roundTrip) Commit(context.Context, []byte) error             { return nil }
func (roundTrip) Prepare(uint64) (operator.Prepared, error)        { return nil, nil }
func (roundTrip) Close() error                                     { return nil }

func (s roundTrip) Open(context.Context, operator.Place) (dataflow.Writer[item], error) {
	return s, nil
}

func (s roundTrip) Write(ctx context.Context, b *operator.Records[item]) error {
	s.calls.Add(1)
	s.records.Add(int64(b.Len()))
	env.Wait(ctx, s.took)
	return nil
}

// TestSlowSinkGetsManyRecords writes to a sink whose calls take long. Most calls get hundreds of records.
func TestSlowSinkGetsManyRecords(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	type step func(dataflow.Stream[item]) dataflow.Stream[item]
	for name, before := range map[string]step{
		"chained":   func(s dataflow.Stream[item]) dataflow.Stream[item] { return s },
		"exchanged": func(s dataflow.Stream[item]) dataflow.Stream[item] { return dataflow.Rebalance(s) },
	} {
		for _, took := range []time.Duration{20 * time.Millisecond, 60 * time.Millisecond, 300 * time.Millisecond} {
			t.Run(name+" "+took.String(), func(t *testing.T) {
				virtual.Test(t, func(t *testing.T) {
					sink := roundTrip{took, new(atomic.Int64), new(atomic.Int64)}
					dataflowtest.Run(t, func(g *dataflow.Graph) {
						dataflow.Write(before(dataflow.Read(g, "in", sales{50_000, 2})), "out", sink)
					})

					calls, records := sink.calls.Load(), sink.records.Load()
					if records != 100_000 || calls > 1000 {
						t.Errorf("%d records in %d calls, want 100000 in at most 1000", records, calls)
					}
				})
			})
		}
	}
}
