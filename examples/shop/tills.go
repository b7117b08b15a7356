package main

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

const tillCount = 4

var products = []string{"kettle", "lamp", "rug", "chair", "mirror", "teapot", "clock", "vase", "shelf", "blanket"}

// tills is a source of orders that come due as time passes.
type tills Params

// Grows implements [dataflow.Source].
func (tills) Grows() bool { return false }

// Replayable implements [dataflow.Source].
func (tills) Replayable() bool { return true }

// Splits returns a split for each till, with its number and its opening time as payload.
func (tills) Splits(context.Context) (splits []operator.Split, err error) {
	for i := range tillCount {
		payload := fmt.Append(nil, i, time.Now().UnixMilli())
		splits = append(splits, operator.Split{ID: fmt.Sprint("till-", i+1), Payload: payload})
	}
	return splits, nil
}

// Open implements [dataflow.Source].
func (t tills) Open(_ context.Context, s operator.Split, offset []byte) (dataflow.Reader[Order], error) {
	r := &till{Params: Params(t)}
	_, err := fmt.Sscan(string(s.Payload), &r.number, &r.opened)
	if err == nil && offset != nil {
		r.next, err = strconv.ParseUint(string(offset), 10, 64)
	}
	return r, err
}

// A till reads one split.
type till struct {
	Params
	number, next uint64
	opened       int64 // in Unix milliseconds
}

// Read waits a little if no order is due, and takes those that are.
func (t *till) Read(ctx context.Context, in *operator.Intake[Order]) error {
	if wait := time.Until(t.due()); wait > 0 {
		select {
		case <-time.After(max(wait, 50*time.Millisecond)):
		case <-ctx.Done():
		}
	}
	for now := time.Now(); !in.Full() && !t.due().After(now); t.next++ {
		in.Append(t.order(), operator.MinTimestamp)
	}
	return ctx.Err()
}

// due returns the time of the next order. Business comes in waves.
func (t *till) due() time.Time {
	s := float64(t.next) * tillCount / t.Rate
	s += 0.9*math.Sin(s/7) + 0.15*math.Sin(s/2)
	return time.UnixMilli(t.opened + int64(1000*s)).UTC()
}

func (t *till) order() Order {
	r := rand.New(rand.NewPCG(t.number, t.next))
	o := Order{
		ID:       t.next*tillCount + t.number,
		Customer: fmt.Sprintf("customer-%04d", r.IntN(10_000)), Product: products[r.IntN(len(products))],
		Cents: 500 + r.Int64N(9500), At: t.due(),
	}
	if r.Float64() < t.Hot {
		o.Customer = "wholesale"
	}
	if r.Float64() < t.Late {
		o.At = o.At.Add(-time.Minute)
	}
	return o
}

// Offset implements [dataflow.Reader].
func (t *till) Offset() []byte { return strconv.AppendUint(nil, t.next, 10) }

// Close implements [dataflow.Reader].
func (t *till) Close() error { return nil }
