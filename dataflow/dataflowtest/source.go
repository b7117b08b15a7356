package dataflowtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"reflect"
	"sync"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// TestSource checks that a source satisfies [operator.Source]. Open must return a
// new source over the same input, as another process would create it. The input
// must not change during the test, and its splits must end. It should have several
// splits, one of them with more than [operator.BatchSize] records. The checks:
//
//   - the IDs of splits are unique, and the list of splits is always the same;
//   - a split always has the same records, also when several goroutines read at once,
//     and reading does not remove them from the input;
//   - batches are not too large, and have an event time for each record;
//   - a Read without records changes the offset or the time of an [operator.Advancer],
//     and the bytes of earlier offsets do not change;
//   - an [operator.Continuer] has the same units in batches of any size, and returns at
//     the end of a unit that it continues;
//   - if the source is replayable, reading can resume after any record;
//   - Read returns io.EOF itself at the end of the split, not an error that wraps it,
//     and the error of the context when that ends;
//   - the source can be started again in the same process, and then uses the new
//     [operator.Site];
//   - failed attempts leave no goroutine, file or connection behind;
//   - the source resumes from the positions of a checkpoint. After the checkpoint is
//     durable, opening an earlier position either fails or gives the same records as
//     before.
//
// The last check tells an [operator.Committer] or an [operator.Acknowledger] that records
// will not be read again. After it, an [operator.Forgetter] must succeed twice without Start.
// The test calls the methods of optional interfaces, such as [operator.Starter] and
// [operator.Restorer], as a flow does.
func TestSource[T any](t *testing.T, open func() dataflow.Source[T]) {
	t.Helper()
	s := newSourceTest(t, open)
	t.Run("splits", s.splits)
	t.Run("reads again", s.readsAgain)
	t.Run("reads concurrently", s.readsConcurrently)
	t.Run("resumes", s.resumes)
	t.Run("ends units", s.endsUnits)
	t.Run("stops", s.stops)
	t.Run("starts again", s.startsAgain)
	t.Run("leaves nothing open", s.leaksNothing)
	t.Run("continues", s.continues)
	t.Run("forgotten", func(t *testing.T) { s.forgetSource(t, open()) })
}

type sourceTest[T any] struct {
	*history
	open func() dataflow.Source[T]
}

func newSourceTest[T any](t *testing.T, open func() dataflow.Source[T]) *sourceTest[T] {
	return &sourceTest[T]{newHistory(t, "in"), open}
}

// start begins an attempt with a source that has not read anything yet.
func (s *sourceTest[T]) start(t testing.TB, src dataflow.Source[T]) *attempt {
	t.Helper()
	return s.startSource(t, src, checkpoint{}, nil)
}

// listSplits returns the splits of a source that has been started.
func listSplits[T any](ctx context.Context, t testing.TB, src dataflow.Source[T]) []operator.Split {
	t.Helper()
	splits, err := src.Splits(ctx)
	if err != nil {
		t.Fatalf("Splits: %v", err)
	}
	if len(splits) == 0 {
		t.Fatal("Splits: there are none; give the test an input")
	}
	return splits
}

// listAgain returns the splits listed by a new source.
func (s *sourceTest[T]) listAgain(t testing.TB) []operator.Split {
	t.Helper()
	src := s.open()
	a := s.start(t, src)
	defer a.end()
	return listSplits(a.ctx, t, src)
}

func (s *sourceTest[T]) splits(t *testing.T) {
	src := s.open()
	a := s.start(t, src)
	defer a.end()

	first := listSplits(a.ctx, t, src)
	seen := map[string]bool{}
	for _, sp := range first {
		if sp.ID == "" || seen[sp.ID] {
			t.Errorf("Splits: ID %q is empty or twice", sp.ID)
		}
		seen[sp.ID] = true
	}

	for _, again := range [][]operator.Split{listSplits(a.ctx, t, src), s.listAgain(t)} {
		if !reflect.DeepEqual(again, first) {
			t.Errorf("Splits: got %v, then %v", first, again)
		}
	}
}

// read reads a split from an offset to its end with a new source, which has not
// listed the splits. In a flow, another process may have listed them.
func (s *sourceTest[T]) read(t testing.TB, sp operator.Split, offset []byte) (got []T, end []byte, err error) {
	src := s.open()
	a, err := s.startAttempt(t, src, checkpoint{})
	if err != nil {
		return nil, nil, err
	}
	defer a.end()
	if got, end, err = readAll(a.ctx, src, sp, offset); err == nil {
		err = a.checkIdle()
	}
	return got, end, err
}

// readAll reads a split from an offset to its end.
func readAll[T any](
	ctx context.Context, src dataflow.Source[T], sp operator.Split, offset []byte,
) (got []T, end []byte, err error) {
	r, err := src.Open(ctx, sp, offset)
	if err != nil {
		return nil, nil, fmt.Errorf("open split %q at %x: %w", sp.ID, offset, err)
	}

	pool, in := operator.NewPool[T](), operator.NewIntake[T](operator.EventClock[T]{}, nil)
	end = r.Offset()
	for err == nil {
		b := pool.Get()
		f := &operator.Fetch{Batch: b}
		in.Begin(f)

		before, reachedBefore := bytes.Clone(end), reached(r)
		err = r.Read(ctx, in)
		after := r.Offset()

		if !bytes.Equal(end, before) {
			err = fmt.Errorf("the bytes of offset %x became %x after the next Read; Offset must return a copy",
				before, end)
		}
		end = after
		if len(b.Values) != len(b.Times) || len(b.Values) > operator.BatchSize {
			err = fmt.Errorf("a batch of %d values and %d times, %d at most", len(b.Values),
				len(b.Times), operator.BatchSize)
		} else if err == nil && in.Len() == 0 && bytes.Equal(end, before) && reached(r) <= reachedBefore {
			err = errors.New("a Read without error gave no records and did not move the offset; it must wait for " +
				"something to do")
		}

		got = append(got, b.Values...)
		f.Release()
	}
	if err = errors.Join(checkEnd(src, err), r.Close()); err != nil {
		return nil, nil, fmt.Errorf("read split %q from %x: %w", sp.ID, offset, err)
	}
	return got, end, nil
}

// checkEnd returns nil if the error of a Read is the proper end of a split.
func checkEnd(source any, err error) error {
	switch {
	case err == io.EOF && operator.IsEndless(source):
		return operator.ErrEndless
	case err == io.EOF:
		return nil
	case errors.Is(err, io.EOF):
		return fmt.Errorf("%w; the error wraps io.EOF, but only io.EOF itself ends a split", err)
	}
	return err
}

func (s *sourceTest[T]) readsAgain(t *testing.T) {
	for _, sp := range s.listAgain(t) {
		first, end, err := s.read(t, sp, nil)
		if err != nil {
			t.Fatal(err)
		}
		again, againEnd, err := s.read(t, sp, nil)
		if err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(first, again) || !reflect.DeepEqual(end, againEnd) {
			t.Errorf("split %q: read %d records to offset %x, then %d others to %x",
				sp.ID, len(first), end, len(again), againEnd)
		}
	}
}

func (s *sourceTest[T]) readsConcurrently(t *testing.T) {
	src := s.open()
	a := s.start(t, src)
	defer a.end()
	splits := listSplits(a.ctx, t, src)

	got, errs := make([][]T, len(splits)), make([]error, len(splits))
	var running sync.WaitGroup
	for i, sp := range splits {
		running.Go(func() { got[i], _, errs[i] = readAll(a.ctx, src, sp, nil) })
	}
	running.Wait()

	for i, sp := range splits {
		expected, _, err := s.read(t, sp, nil)
		if err = errors.Join(errs[i], err); err != nil {
			t.Error(err)
		} else if !reflect.DeepEqual(got[i], expected) {
			t.Errorf("split %q: %d records next to readers of other splits, want the %d that it has alone",
				sp.ID, len(got[i]), len(expected))
		}
	}
}

func (s *sourceTest[T]) stops(t *testing.T) {
	src := s.open()
	a := s.start(t, src)
	defer a.end()
	r, err := src.Open(a.ctx, listSplits(a.ctx, t, src)[0], nil)
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(a.ctx)
	cancel()
	in := operator.NewIntake[T](operator.EventClock[T]{}, nil)
	in.Begin(&operator.Fetch{Batch: operator.NewPool[T]().Get()})
	if err := r.Read(ctx, in); !errors.Is(err, context.Canceled) {
		t.Errorf("Read with a context that has ended: got %v, want its error", err)
	}
	if err := r.Close(); err != nil {
		t.Errorf("Close: %v", err)
	}
}

// startsAgain starts two attempts of a flow in the same process.
func (s *sourceTest[T]) startsAgain(t *testing.T) {
	src := s.open()
	var got [2][]T
	var before *attempt
	for i := range got {
		a := s.start(t, src)
		splits, err := src.Splits(a.ctx)
		if err == nil {
			got[i], _, err = readAll(a.ctx, src, splits[0], nil)
		}
		if err != nil {
			t.Fatalf("attempt %d in the same process: %v", i+1, err)
		}

		a.end()
		a.markReplaced()
		if i > 0 {
			if err := a.checkNewSite(before); err != nil {
				t.Errorf("attempt %d in the same process: %v", i+1, err)
			}
		}
		before = a
	}
	if !reflect.DeepEqual(got[0], got[1]) {
		t.Errorf("the first attempt read %d records, the next in the same process %d others", len(got[0]), len(got[1]))
	}
}

// leaksNothing ends attempts while splits are being read.
func (s *sourceTest[T]) leaksNothing(t *testing.T) {
	fail := func() {
		src := s.open()
		a := s.start(t, src)
		for _, sp := range listSplits(a.ctx, t, src) {
			r, err := src.Open(a.ctx, sp, nil)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = r.Close() }()
			if _, err := readOnce(a.ctx, r, operator.BatchSize); err != nil && err != io.EOF {
				t.Fatal(err)
			}
		}
		a.end()
	}

	fail()
	checkLeaks(t, fail)
}

// readOnce calls Read once, with a limit on the number of records, and returns the
// number of records that it got.
func readOnce[T any](ctx context.Context, r dataflow.Reader[T], most int) (int, error) {
	in := operator.NewIntake[T](operator.EventClock[T]{}, nil)
	f := &operator.Fetch{Batch: operator.NewPool[T]().Get(), Most: most}
	in.Begin(f)
	err := r.Read(ctx, in)
	defer f.Release()
	if n := in.Len(); n > most {
		return 0, errors.Join(fmt.Errorf("read %d records into a batch with room for %d", n, most), err)
	}
	return len(in.Values()), err
}

// Fetch calls Read once. It puts the records into b and returns the refused pieces
// of input.
func Fetch[T any](
	ctx context.Context, r dataflow.Reader[T], b *operator.Records[T],
) ([]dataflow.DeadLetter, error) {
	in := operator.NewIntake[T](operator.EventClock[T]{}, origin(r))
	f := &operator.Fetch{Batch: b}
	in.Begin(f)
	err := r.Read(ctx, in)
	if f.Refused == nil {
		return nil, err
	}
	return f.Refused.Values, err
}

func origin[T any](r dataflow.Reader[T]) func() operator.Origin {
	if o, ok := operator.As[interface{ Origin() operator.Origin }](r); ok {
		return o.Origin
	}
	return nil
}
