// Command odd has flows for the tests of the console: one with markup wherever users choose a text, and a spatial one.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/spatial"
)

// markup would run a script if a page took it for HTML, as text or in an attribute. It also has the characters that
// divide a URL.
const markup = `"'><img src=x onerror=alert(1)>/?#&%`

type params struct {
	Note string `help:"any text"`
	Fail string `help:"file whose existence fails the flow for good"`
}

type record struct {
	Key, Text string
	Number    int64
}

// Step names have the markup, and keys, records and errors also the word "private", which a viewer must not see.
var marked = dataflow.Define("flow"+markup, dataflow.ExactlyOnce, func(g *dataflow.Graph, p params) {
	in := dataflow.Read(g, "in"+markup, ticks[record](func(i int) (record, error) {
		switch {
		case i%100 == 7:
			return record{}, errors.New("private reason" + markup)
		case i%100 == 8:
			return record{"private long", strings.Repeat(markup, 1<<20/len(markup)), 0}, nil
		}
		return record{"private key" + markup, "private text" + markup, 1<<63 - 1}, nil
	}), dataflow.OnError[record](dataflow.Drop))
	byKey := dataflow.KeyBy(in, "key"+markup, func(r record) string { return r.Key })
	counts := dataflow.Rolling(byKey, "count"+markup, agg.Count[record]())
	dataflow.Write(counts, "out"+markup, discard[dataflow.Entry[string, int64]]{p.Fail})
})

var mapped = dataflow.Define("mapped", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ params) {
	numbers := ticks[int](func(i int) (int, error) { return i, nil })
	second := func(i int) time.Time { return time.Unix(int64(i), 0) }
	in := dataflow.Read(g, "in", numbers, dataflow.EventTime(second, 0))
	points := spatial.Locate(in, "points", spatial.World(), func(i int) spatial.Point {
		return spatial.LonLat(float64(i*7%360-180), float64(i*3%180-90))
	})
	areas := spatial.Cover(in, "areas", spatial.World(), func(i int) spatial.Area[int] {
		return spatial.Area[int]{ID: i % 10, Shape: spatial.Circle(spatial.LonLat(float64(i%10), 0), 100e3)}
	})
	dataflow.Write(spatial.Within(points, "within", areas, func(p, _ int) int { return p }), "out", discard[int]{})
})

// ticks is a source of a hundred records a second, each made from its number. It has the gauge "lag".
type ticks[T any] func(i int) (T, error)

// Start implements [operator.Starter].
func (ticks[T]) Start(_ context.Context, s operator.Site) error {
	s.Gauge("lag", func() float64 { return 42 })
	return nil
}

// Grows implements [dataflow.Source].
func (ticks[T]) Grows() bool { return false }

// Replayable implements [dataflow.Source].
func (ticks[T]) Replayable() bool { return true }

// Splits implements [dataflow.Source].
func (ticks[T]) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: "private split" + markup}}, nil
}

// Open implements [dataflow.Source].
func (t ticks[T]) Open(_ context.Context, _ operator.Split, offset []byte) (dataflow.Reader[T], error) {
	next, _ := strconv.Atoi(string(offset)) // 0 without an offset
	return &reader[T]{t, next}, nil
}

type reader[T any] struct {
	record ticks[T]
	next   int
}

// Read implements [dataflow.Reader].
func (r *reader[T]) Read(ctx context.Context, in *operator.Intake[T]) error {
	time.Sleep(100 * time.Millisecond)
	for end := r.next + 10; r.next < end && !in.Full(); r.next++ {
		if v, err := r.record(r.next); err != nil {
			in.Refuse(err)
		} else {
			in.Append(v, operator.MinTimestamp)
		}
	}
	return ctx.Err()
}

// Offset implements [dataflow.Reader].
func (r *reader[T]) Offset() []byte { return fmt.Append(nil, r.next) }

// Close implements [dataflow.Reader].
func (r *reader[T]) Close() error { return nil }

// discard is a sink that keeps nothing, and fails once a file exists.
type discard[T any] struct{ fail string }

// Write implements [dataflow.Writer].
func (d discard[T]) Write(context.Context, *operator.Records[T]) error {
	if _, err := os.Stat(d.fail); err == nil {
		return operator.Permanent(errors.New("private error" + markup))
	}
	return nil
}

// Delivery implements [dataflow.Sink].
func (discard[T]) Delivery() operator.Delivery { return operator.Idempotent }

// Open implements [dataflow.Sink].
func (d discard[T]) Open(context.Context, operator.Place) (dataflow.Writer[T], error) { return d, nil }

// Commit implements [dataflow.Sink].
func (discard[T]) Commit(context.Context, []byte) error { return nil }

// Recover implements [dataflow.Sink].
func (discard[T]) Recover(context.Context, operator.Recovery) error { return nil }

// Prepare implements [dataflow.Writer].
func (discard[T]) Prepare(uint64) (operator.Prepared, error) { return nil, nil }

// Close implements [dataflow.Writer].
func (discard[T]) Close() error { return nil }

func main() { cluster.Main(marked, mapped) }
