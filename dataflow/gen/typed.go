package gen

import (
	"context"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A typedSource makes a record of each number of a source. A flow compiles its methods again for each
// type of record, so it leaves all else to the source.
type typedSource[T any] struct {
	source *source
	f      func(int64) T
}

// Unwrap returns the source, which has the options.
func (s *typedSource[T]) Unwrap() any { return s.source }

// Grows returns false, because the splits are fixed.
func (s *typedSource[T]) Grows() bool { return false }

// Replayable returns true, because records depend only on their numbers.
func (s *typedSource[T]) Replayable() bool { return true }

func (s *typedSource[T]) Splits(ctx context.Context) ([]operator.Split, error) {
	return s.source.Splits(ctx)
}

func (s *typedSource[T]) Open(
	_ context.Context, split operator.Split, offset []byte,
) (dataflow.Reader[T], error) {
	r, err := s.source.open(split, offset)
	if err != nil {
		return nil, err
	}
	return &typedReader[T]{r, s.f}, nil
}

type typedReader[T any] struct {
	reader *reader
	f      func(int64) T
}

// stopEvery is the number of records between two checks whether the reader must stop.
const stopEvery = 64

// Read appends the records that are due, or fewer if they fill the batch.
func (t *typedReader[T]) Read(ctx context.Context, in *operator.Intake[T]) error {
	r := t.reader
	return r.read(ctx, in.Room(), func(due int) (err error) {
		number := []int64{0} // the error names it if f panics
		defer operator.Guard(&err, new(int), number)

		for n := 1; n <= due; n++ {
			number[0] = r.first + r.next*r.step
			in.Append(t.f(number[0]), operator.MinTimestamp)
			r.next++
			if in.Full() || n%stopEvery == 0 && ctx.Err() != nil {
				break // so that a slow function does not delay a stop
			}
		}
		return nil
	})
}

func (t *typedReader[T]) Offset() []byte { return t.reader.Offset() }
func (t *typedReader[T]) Close() error   { return nil }
