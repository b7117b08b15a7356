package held

import (
	"context"
	"io"
	"strconv"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"

	"released/again"
)

// A snapshot is a source of the IDs of all orders. It is loading until it has read the last one.
type snapshot struct{ pace time.Duration }

var _ operator.Loader = snapshot{}

func (snapshot) Grows() bool      { return false }
func (snapshot) Replayable() bool { return true }

func (snapshot) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: "orders"}}, nil
}

func (snapshot) TablesAt(offset []byte) operator.TableStatus {
	return operator.TableStatus{IsLoading: decode(offset) < orders}
}

func (s snapshot) Open(_ context.Context, _ operator.Split, offset []byte) (dataflow.Reader[int64], error) {
	return &reader{s.pace, again.Checked(same), decode(offset)}, nil
}

// decode returns 0 for a missing offset.
func decode(offset []byte) int64 {
	next, _ := strconv.ParseInt(string(offset), 10, 64)
	return next
}

type reader struct {
	pace   time.Duration
	record func(int64) int64
	next   int64
}

func (r *reader) Read(ctx context.Context, in *operator.Intake[int64]) error {
	if r.next == orders {
		return io.EOF
	}
	time.Sleep(r.pace)
	in.Append(r.record(r.next), operator.MinTimestamp)
	r.next++
	return ctx.Err()
}

func (r *reader) Offset() []byte { return strconv.AppendInt(nil, r.next, 10) }
func (r *reader) Close() error   { return nil }
