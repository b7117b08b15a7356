package gen

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Sequence generates the numbers from 0 to n-1, or an endless sequence if n is negative.
func Sequence(
	g *dataflow.Graph, name string, n int64, opts ...dataflow.ReadOption[int64],
) dataflow.Stream[int64] {
	return Records(g, name, n, func(i int64) int64 { return i }, opts...)
}

// Records generates f(i) for each i from 0 to count-1, or without end if count is negative.
func Records[T any](
	g *dataflow.Graph, name string, count int64, f func(i int64) T,
	opts ...dataflow.ReadOption[T],
) dataflow.Stream[T] {
	g.Need(name, "function", f)
	return dataflow.Read(g, name, &typedSource[T]{newSource(count), f}, opts...)
}

// defaultSplits is enough for as many subtasks as machines have cores. It must not change: the
// names of splits contain it, and checkpoints store offsets by those names.
const defaultSplits = 16

func option[T any](name string, set func(*source) error) dataflow.ReadOption[T] {
	return func(r *dataflow.Reading[T]) error { return configure(r.Source, name, set) }
}

// configure applies an option to a source, which may be of another package.
func configure(connector any, name string, set func(*source) error) error {
	src, ok := operator.As[*source](connector)
	if !ok {
		return fmt.Errorf("option gen.%s: the source is not one of package gen", name)
	}
	if err := set(src); err != nil {
		return fmt.Errorf("option gen.%s: %w", name, err)
	}
	return nil
}

// Rate sets how many records per second the source generates, evenly over its splits. By default
// there is no limit. After a delay the source catches up on at most one second.
func Rate[T any](perSecond float64) dataflow.ReadOption[T] {
	return option[T]("Rate", func(s *source) error {
		if !(perSecond > 0) || math.IsInf(perSecond, 0) {
			return fmt.Errorf("%v records a second: want a number above 0", perSecond)
		}
		s.rate = perSecond
		return nil
	})
}

// maxSplits is the largest number of splits of a source.
const maxSplits = 1 << 16

// Splits sets the number of splits over which the records are distributed in turn; the default is
// 16. A source task reads 32 splits at the same time; if it has more, some wait until others have
// ended. The number must not change between runs on one state directory. With one split, records
// are in the order of their numbers.
func Splits[T any](n int) dataflow.ReadOption[T] {
	return option[T]("Splits", func(s *source) error {
		if n < 1 || n > maxSplits {
			return fmt.Errorf("%d is not between 1 and %d", n, maxSplits)
		}
		s.splits = int64(n)
		return nil
	})
}

// A source divides the numbers of the records into splits. See [typedSource] for the records.
type source struct {
	count  int64
	splits int64
	rate   float64 // records per second; 0 for no limit
}

var _ operator.Unordered = (*source)(nil)

func newSource(count int64) *source {
	if count < 0 {
		count = math.MaxInt64
	}
	return &source{count: count, splits: defaultSplits}
}

// Unordered reports whether the numbers are distributed over several splits.
func (s *source) Unordered() bool { return min(s.splits, s.count) > 1 }

// Splits returns the splits, with their parts of the numbers as payload.
func (s *source) Splits(context.Context) ([]operator.Split, error) {
	n := max(1, min(s.splits, s.count))
	splits := make([]operator.Split, n)
	for i := range splits {
		p := part{first: int64(i), step: n, count: s.count / n}
		if p.first < s.count%n {
			p.count++
		}
		payload := binary.AppendUvarint(nil, uint64(p.first))
		payload = binary.AppendUvarint(payload, uint64(p.step))
		payload = binary.AppendUvarint(payload, uint64(p.count))
		splits[i] = operator.Split{ID: fmt.Sprintf("%05d-of-%05d", i, n), Payload: payload}
	}

	return splits, nil
}

// A part is a sequence of count numbers: first, first+step and so on.
type part struct{ first, step, count int64 }

func parsePart(b []byte) (p part, err error) {
	for _, to := range []*int64{&p.first, &p.step, &p.count} {
		v, n := binary.Uvarint(b)
		if n <= 0 || v > math.MaxInt64 {
			return part{}, errors.New("the payload is corrupt")
		}
		*to, b = int64(v), b[n:]
	}

	if len(b) > 0 || p.step < 1 {
		return part{}, errors.New("the payload is corrupt")
	}
	return p, nil
}

// open returns a reader of a part from an offset.
func (s *source) open(split operator.Split, offset []byte) (*reader, error) {
	p, err := parsePart(split.Payload)
	if err != nil {
		return nil, fmt.Errorf("open split %q: %w", split.ID, err)
	}
	r := &reader{part: p}
	if s.rate > 0 {
		r.pace.interval = 1e9 / s.rate * float64(max(1, min(s.splits, s.count)))
	}

	if offset != nil {
		next, n := binary.Uvarint(offset)
		if n <= 0 || n != len(offset) || next > uint64(p.count) {
			return nil, fmt.Errorf("open split %q: the offset is corrupt", split.ID)
		}
		r.next = int64(next)
	}
	return r, nil
}

type reader struct {
	part
	next int64 // index in the part of the next record
	pace pace
}

// read waits for the next record and has generate append those that are due, at most room.
func (r *reader) read(ctx context.Context, room int, generate func(due int) error) error {
	if r.next < r.count && room > 0 {
		due, err := r.pace.wait(ctx, int(min(r.count-r.next, int64(room))))
		if err != nil {
			return err
		}
		before := r.next
		err = generate(due)
		// Records that did not fit into the batch stay due.
		r.pace.released -= int64(due) - (r.next - before)
		if err != nil {
			return err
		}
	}

	if r.next == r.count {
		return io.EOF
	}
	return nil
}

// Offset returns the number of generated records.
func (r *reader) Offset() []byte { return binary.AppendUvarint(nil, uint64(r.next)) }

// A pace releases records at a rate.
type pace struct {
	interval float64 // nanoseconds between two records; 0 for no limit
	start    time.Time
	released int64 // number of records since start
}

// maxBehind limits the burst after a delay.
const maxBehind = time.Second

// wait waits until a record is due, and returns how many are due, at most n.
func (p *pace) wait(ctx context.Context, n int) (int, error) {
	if p.interval == 0 {
		return n, ctx.Err()
	}
	now := time.Now()
	if p.start.IsZero() {
		p.start = now
	}

	if now.Sub(p.dueAt(p.released)) > maxBehind {
		p.start, p.released = now, 0
	}
	if d := p.dueAt(p.released).Sub(now); d > 0 {
		timer := time.NewTimer(d)
		defer timer.Stop()
		select {
		case <-ctx.Done():
			return 0, ctx.Err()
		case now = <-timer.C:
		}
	}

	due := int64(float64(now.Sub(p.start))/p.interval) + 1 - p.released
	due = max(1, min(due, int64(n)))
	p.released += due
	return int(due), ctx.Err()
}

// dueAt returns when record i after the start is due.
func (p *pace) dueAt(i int64) time.Time { return p.start.Add(time.Duration(float64(i) * p.interval)) }
