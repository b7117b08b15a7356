package dataflowtest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// An Input is an input that grows while a source under test reads it. It must be
// empty at first.
type Input[T any] struct {
	// Source returns a new source over the input, as another process would create
	// it.
	Source func() dataflow.Source[T]
	// Add adds records to the end of the input, or to the ends of its splits.
	Add func(records []T) error
}

// TestGrowing checks a source whose method Grows returns true; see
// [operator.Source]. NewInput must return a new, empty input. Record must return a
// different record for each number. The checks:
//
//   - records that arrive while a reader waits are read, each once;
//   - only io.EOF itself ends a split, and no split of an [operator.Endless] source ends;
//   - a replayable source reads all records again from the beginning;
//   - the source resumes from the positions of a checkpoint, also after the checkpoint
//     is durable and the source knows it. An [operator.Acknowledger] is told while it
//     waits for input;
//   - an [operator.Continuer] is not within a unit when it has read all input;
//   - readers that wait return when their context ends, and leave no goroutine, file or
//     connection behind;
//   - an [operator.Forgetter] succeeds twice without Start.
func TestGrowing[T any](t *testing.T, newInput func(t *testing.T) Input[T], record func(i int) T) {
	t.Helper()
	in := newInput(t)
	g := &growingTest[T]{newHistory(t, "in"), t, in, record}

	f := g.follow(nil)
	g.add(0, 5)
	f.wantRecords("from the start", 0, 5)
	g.add(5, 9)
	f.wantRecords("while the reader waits", 0, 9)
	if f.src.Replayable() {
		again := g.follow(nil)
		again.wantRecords("from the start again", 0, 9)
		again.stop()
	}
	positions := f.commitPositions()
	f.stop()

	f = g.follow(positions)
	g.add(9, 12)
	f.wantRecords("after a durable checkpoint", 9, 12)
	positions = f.positions()
	f.stop()

	checkLeaks(t, func() { g.follow(positions).stop() })
	g.forgetSource(t, in.Source())
}

type growingTest[T any] struct {
	*history
	t      *testing.T
	input  Input[T]
	record func(i int) T
}

func (g *growingTest[T]) add(from, to int) {
	g.t.Helper()
	if err := g.input.Add(recordsFrom(g.record, from, to)); err != nil {
		g.t.Fatalf("Add: %v", err)
	}
}

// A follower reads all splits of a source, as a flow does.
type follower[T any] struct {
	*growingTest[T]
	src     dataflow.Source[T]
	attempt *attempt
	running sync.WaitGroup
	updated chan struct{} // receives an element after each batch

	mu      sync.Mutex
	reached map[string]operator.Committed // position in each split, by its ID
	readers map[string]dataflow.Reader[T] // that are open, likewise
	inUnit  map[string]bool               // splits whose latest batch ends within a unit
	got     []T
	err     error
}

// follow begins an attempt from the positions of a checkpoint.
func (g *growingTest[T]) follow(positions []operator.Committed) *follower[T] {
	g.t.Helper()
	f := &follower[T]{
		growingTest: g, src: g.input.Source(), updated: make(chan struct{}, 1),
		reached: map[string]operator.Committed{}, readers: map[string]dataflow.Reader[T]{}, inUnit: map[string]bool{},
	}

	f.attempt = g.startSource(g.t, f.src, g.restored(), positions)

	for _, c := range positions {
		f.open(c)
	}
	f.list()
	return f
}

// list opens new splits.
func (f *follower[T]) list() {
	f.t.Helper()
	splits, err := f.src.Splits(f.attempt.ctx)
	if err != nil {
		f.t.Fatalf("Splits: %v", err)
	}
	for _, sp := range splits {
		f.mu.Lock()
		_, known := f.reached[sp.ID]
		f.mu.Unlock()
		if !known {
			f.open(operator.Committed{Split: sp})
		}
	}
}

func (f *follower[T]) open(c operator.Committed) {
	f.mu.Lock()
	f.reached[c.Split.ID] = c
	f.mu.Unlock()
	if !c.Done {
		f.running.Go(func() { f.read(c) })
	}
}

// read reads a split until the split or the attempt ends.
func (f *follower[T]) read(c operator.Committed) {
	r, err := f.src.Open(f.attempt.ctx, c.Split, c.Offset)
	if err != nil {
		f.setError(fmt.Errorf("open split %q: %w", c.Split.ID, err))
		return
	}
	defer func() {
		f.mu.Lock()
		delete(f.readers, c.Split.ID)
		f.mu.Unlock()
		_ = r.Close()
	}()
	pool, in := operator.NewPool[T](), operator.NewIntake[T](operator.EventClock[T]{}, nil)

	for !c.Done {
		b := &operator.Fetch{Batch: pool.Get()}
		in.Begin(b)
		err := r.Read(f.attempt.ctx, in)
		if c.Done = err != nil; c.Done {
			err = checkEnd(f.src, err)
		}
		if err != nil {
			f.setError(fmt.Errorf("read split %q: %w", c.Split.ID, err))
			return
		}

		c.Offset = r.Offset()
		f.mu.Lock()
		f.reached[c.Split.ID], f.got = c, append(f.got, in.Values()...)
		f.readers[c.Split.ID] = r
		delete(f.inUnit, c.Split.ID)
		if !c.Done && isInUnit(r) {
			f.inUnit[c.Split.ID] = true
		}
		f.mu.Unlock()
		b.Release()
		f.notify()
	}
}

// setError records an error, unless the end of the attempt has caused it.
func (f *follower[T]) setError(err error) {
	if f.attempt.ctx.Err() != nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.err = err
	f.notify()
}

func (f *follower[T]) notify() {
	env.Notify(f.updated)
}

// wantRecords waits until exactly the records with the numbers from to to-1 have
// been read.
func (f *follower[T]) wantRecords(when string, from, to int) {
	f.t.Helper()
	ctx, cancel := waitContext(f.t)
	defer cancel()
	again := time.NewTicker(20 * time.Millisecond)
	defer again.Stop()
	want := recordsFrom(f.record, from, to)

	for {
		f.mu.Lock()
		got, err, inUnit := slices.Clone(f.got), f.err, len(f.inUnit) > 0
		f.mu.Unlock()
		switch {
		case err != nil:
			f.t.Fatalf("%s: %v", when, err)
		case len(got) >= len(want) && !inUnit:
			if err := sameRecords(got, want); err != nil {
				f.t.Fatalf("%s: %v", when, err)
			}
			return
		}

		select {
		case <-f.updated:
		case <-again.C:
			f.list()
		case <-ctx.Done():
			f.t.Fatalf("%s, %d records have been read, want %d; within a unit: %v", when, len(got), len(want), inUnit)
		}
	}
}

// positions returns the position in each split after the latest batch.
func (f *follower[T]) positions() []operator.Committed {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Collect(maps.Values(f.reached))
}

// commitPositions takes a checkpoint, makes it durable and tells the source.
func (f *follower[T]) commitPositions() []operator.Committed {
	f.t.Helper()
	positions := f.positions()
	f.commitSource(f.attempt.ctx, f.t, f.src, positions)
	f.mu.Lock() // no reader closes meanwhile
	defer f.mu.Unlock()
	for _, c := range positions {
		acknowledge(f.t, f.readers[c.Split.ID], c.Offset)
	}
	return positions
}

// stop ends the attempt while its readers wait.
func (f *follower[T]) stop() {
	f.t.Helper()
	f.attempt.end()
	ctx, cancel := waitContext(f.t)
	go func() {
		f.running.Wait()
		cancel() // before the deadline, if all readers return
	}()
	<-ctx.Done()
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		f.t.Fatal("a Read still waits although its context has ended")
	}
}

// recordsFrom returns the records with the numbers from to to-1.
func recordsFrom[T any](record func(i int) T, from, to int) (all []T) {
	for ; from < to; from++ {
		all = append(all, record(from))
	}
	return all
}

// sameRecords returns an error unless both slices have the same records, in any
// order.
func sameRecords[T any](got, want []T) error {
	for i, v := range want {
		if !slices.ContainsFunc(got, func(w T) bool { return reflect.DeepEqual(v, w) }) {
			return fmt.Errorf("record %d of %d is missing", i, len(want))
		}
	}
	if len(got) != len(want) {
		return fmt.Errorf("there are %d records, want %d", len(got), len(want))
	}
	return nil
}
