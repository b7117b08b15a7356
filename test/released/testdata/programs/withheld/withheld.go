// Package withheld has a flow whose source holds its watermark back, and a table that clients can list.
package withheld

import (
	"context"
	"strconv"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// The source has a record for each second of ten minutes. No record ends the last minute.
const seconds, Minutes = 600, 9

// Withheld serves the sum of the seconds in each complete minute.
var Withheld = dataflow.Define("withheld", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
	in := dataflow.Read[int64](g, "seconds", source{},
		dataflow.EventTime(func(s int64) time.Time { return time.Unix(s, 0) }, 0))
	byMinute := dataflow.KeyBy(in, "by-minute", func(s int64) int64 { return s / 60 })
	sums := dataflow.Aggregate(dataflow.Window(byMinute, window.Tumbling(time.Minute)), "sum",
		agg.Sum(func(s int64) int64 { return s }))

	type pane = dataflow.Pane[int64, int64]
	panes := dataflow.KeyBy(sums, "by-key", func(p pane) int64 { return p.Key })
	rows := dataflow.Upsert(panes, "rows", func(p pane) (int64, bool) { return p.Value, true })
	dataflow.Serve(rows, "minutes", dataflow.Listable())
})

// A source gives all records to its first reader, which holds the watermark back for good. A later reader holds nothing
// back, but has no record that could advance the watermark.
type source struct{}

func (source) Grows() bool      { return false }
func (source) Replayable() bool { return true }

func (source) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: "seconds"}}, nil
}

func (source) Open(_ context.Context, _ operator.Split, offset []byte) (dataflow.Reader[int64], error) {
	next, _ := strconv.ParseInt(string(offset), 10, 64) // 0 without an offset
	return &reader{next: next, isFirst: next == 0}, nil
}

type reader struct {
	next               int64
	isFirst, hasCalled bool
}

var _ operator.WatermarkHolder = (*reader)(nil)

func (r *reader) Read(ctx context.Context, in *operator.Intake[int64]) error {
	if !r.hasCalled { // the engine asks for the hold after a Read
		r.hasCalled = true
		return nil
	}
	if r.next == seconds {
		return in.Wait(func() error {
			<-ctx.Done()
			return ctx.Err()
		})
	}
	for ; r.next < seconds && !in.Full(); r.next++ {
		in.Append(r.next, operator.MinTimestamp)
	}
	return nil
}

func (r *reader) HoldsWatermark() bool { return r.isFirst }
func (r *reader) Offset() []byte       { return strconv.AppendInt(nil, r.next, 10) }
func (r *reader) Close() error         { return nil }
