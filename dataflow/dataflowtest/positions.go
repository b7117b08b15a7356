package dataflowtest

import (
	"context"
	"fmt"
	"io"
	"reflect"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// maxResumes limits the number of records of a split after which the test resumes.
const maxResumes = 200

func (s *sourceTest[T]) resumes(t *testing.T) {
	if !s.open().Replayable() {
		t.Skip("the source is not replayable")
	}
	for _, sp := range s.listAgain(t) {
		if err := s.resumesAt(t, sp); err != nil {
			t.Errorf("split %q: %v", sp.ID, err)
		}
	}
}

// resumesAt reads a split record by record. After some records, a new source reads
// the rest of the split. These records include the first, the last, and those at
// the limits of batches.
func (s *sourceTest[T]) resumesAt(t *testing.T, sp operator.Split) error {
	whole, _, err := s.read(t, sp, nil)
	if err != nil {
		return err
	}

	src := s.open()
	a := s.start(t, src)
	defer a.end()
	r, err := src.Open(a.ctx, sp, nil)
	if err != nil {
		return err
	}

	stride := 1 + len(whole)/maxResumes
	for n := 0; ; {
		atEdge := n%operator.BatchSize < 2 || n == len(whole) || n == len(whole)-1
		if atEdge || n%stride == 0 {
			if err := s.resume(t, sp, r.Offset(), whole[n:]); err != nil {
				return fmt.Errorf("after %d of %d records: %w", n, len(whole), err)
			}
		}

		if n == len(whole) {
			return r.Close()
		}

		got, err := readOnce(a.ctx, r, 1)
		n += got
		if err != nil && (err != io.EOF || n != len(whole)) {
			return fmt.Errorf("after %d of %d records: %w", n, len(whole), err)
		}
	}
}

// resume reads the rest of a split with a new source.
func (s *sourceTest[T]) resume(t testing.TB, sp operator.Split, offset []byte, want []T) error {
	got, _, err := s.read(t, sp, offset)
	if err != nil {
		return err
	}
	return wantRecords(got, want, offset)
}

// wantRecords returns an error unless the records read from an offset are the
// expected ones.
func wantRecords[T any](got, want []T, offset []byte) error {
	if len(got) == len(want) && (len(got) == 0 || reflect.DeepEqual(got, want)) {
		return nil
	}
	i := 0
	for i < min(len(got), len(want)) && reflect.DeepEqual(got[i], want[i]) {
		i++
	}
	return fmt.Errorf("resumed at %x: %d records, want %d; number %d is the first that differs",
		offset, len(got), len(want), i)
}

// continues takes a checkpoint in the middle of all splits and resumes from it, as
// a flow does.
func (s *sourceTest[T]) continues(t *testing.T) {
	if !s.open().Replayable() {
		t.Skip("the source is not replayable")
	}
	positions, remaining, whole := s.readHalf(t)

	src := s.open()
	a := s.startSource(t, src, s.restored(), positions)
	defer a.end()
	for i, c := range positions {
		if c.Done {
			continue
		}
		got, _, err := readAll(a.ctx, src, c.Split, c.Offset)
		if err == nil {
			err = wantRecords(got, remaining[i], c.Offset)
		}
		if err != nil {
			t.Errorf("split %q after a durable checkpoint: %v", c.Split.ID, err)
		}
		if got, _, err = readAll(a.ctx, src, c.Split, nil); err != nil {
			continue // the source may refuse the old position
		}
		if err := wantRecords(got, whole[i], nil); err != nil {
			t.Errorf("split %q from its start, after a checkpoint with a later position was durable: %v; want these "+
				"records or an error", c.Split.ID, err)
		}
	}
}

// readHalf reads half of each split and tells the source that the positions are in
// a durable checkpoint. It returns the positions, and for each split the remaining
// records and all records.
func (s *sourceTest[T]) readHalf(t *testing.T) (positions []operator.Committed, remaining, whole [][]T) {
	src := s.open()
	a := s.start(t, src)
	defer a.end()

	for _, sp := range listSplits(a.ctx, t, src) {
		records, _, err := s.read(t, sp, nil)
		if err != nil {
			t.Fatal(err)
		}
		r, err := src.Open(a.ctx, sp, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = r.Close() }()
		n, err := readSome(a.ctx, r, len(records)/2)
		if err != nil && err != io.EOF {
			t.Fatal(err)
		}
		positions = append(positions, operator.Committed{Split: sp, Offset: r.Offset(), Done: err != nil})
		defer acknowledge(t, r, r.Offset()) // when the checkpoint is durable, and before Close
		remaining, whole = append(remaining, records[n:]), append(whole, records)
	}

	s.commitSource(a.ctx, t, src, positions)
	return positions, remaining, whole
}

// readSome reads up to most records and returns their number.
func readSome[T any](ctx context.Context, r dataflow.Reader[T], most int) (n int, err error) {
	for n < most && err == nil {
		var got int
		got, err = readOnce(ctx, r, min(most-n, operator.BatchSize))
		n += got
	}
	return n, err
}
