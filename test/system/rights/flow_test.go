//go:build system

package rights

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// mark begins all that a viewer must not see.
const mark = "private-"

var marks = []string{mark + "key", mark + "flag", mark + "error", mark + "wait", mark + "split", mark + "log"}

// newFlow returns a flow whose source fails once or, with -fatal, for good.
func newFlow() *dataflow.Flow {
	hasFailed := new(atomic.Bool)
	return dataflow.Define("shop", dataflow.ExactlyOnce, func(g *dataflow.Graph, p struct {
		Out, Note string
		Fatal     bool
	}) {
		keys := dataflow.Read(g, "in", source{hasFailed, p.Fatal})
		byKey := dataflow.KeyBy(keys, "by-key", func(key string) string { return key })
		file.WriteJSON(dataflow.Rolling(byKey, "count", agg.Count[string]()), "out", p.Out)
	})
}

// source emits one key again and again, and says that it waits for something else.
type source struct {
	hasFailed *atomic.Bool
	isFatal   bool
}

func (s source) Start(_ context.Context, site operator.Site) error {
	site.Log.Warn(mark + "log")
	site.Wait(mark + "wait")
	return nil
}

func (s source) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: mark + "split"}}, nil
}
func (s source) Grows() bool      { return false }
func (s source) Replayable() bool { return true }
func (s source) Offset() []byte   { return []byte(mark + "offset") }
func (s source) Close() error     { return nil }

func (s source) Open(context.Context, operator.Split, []byte) (dataflow.Reader[string], error) {
	return s, nil
}

func (s source) Read(ctx context.Context, in *operator.Intake[string]) error {
	switch err := errors.New(mark + "error"); {
	case s.isFatal:
		return operator.Permanent(err)
	case !s.hasFailed.Swap(true):
		return err
	}
	select {
	case <-time.After(20 * time.Millisecond):
	case <-ctx.Done():
	}
	for i := 0; i < 50 && !in.Full(); i++ {
		in.Append(mark+"key", operator.MinTimestamp)
	}
	return ctx.Err()
}
