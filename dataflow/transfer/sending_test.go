package transfer

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/transfer/internal/scan"
)

// A receiver assembles versions by the plain rules of chunks. It is the oracle of the tests.
type receiver map[string]map[uint64][]Chunk

func (r receiver) add(chunks ...Chunk) {
	for _, c := range chunks {
		if r[c.Path] == nil {
			r[c.Path] = map[uint64][]Chunk{}
		}
		r[c.Path][c.Version] = append(r[c.Path][c.Version], c)
	}
}

// whole returns the contents of the whole versions of a file in order.
func (r receiver) whole(t *testing.T, path string) (contents []string) {
	t.Helper()
	for _, version := range slices.Sorted(maps.Keys(r[path])) {
		if content, ok := join(t, r[path][version]); ok {
			contents = append(contents, string(content))
		}
	}
	return contents
}

// join returns the content of a version if all of its chunks are there.
func join(t *testing.T, chunks []Chunk) (content []byte, ok bool) {
	t.Helper()
	parts := make([][]byte, chunks[0].Count)
	for _, c := range chunks {
		if before := parts[c.Index]; before != nil && !bytes.Equal(before, c.Data) {
			return nil, false // the file changed before a restart, so the version must have no end
		}
		parts[c.Index] = append([]byte{}, c.Data...)
	}
	for _, p := range parts {
		if p == nil {
			return nil, false
		}
		content = append(content, p...)
	}
	if int64(len(content)) != chunks[0].Size {
		t.Fatalf("%v is whole, but has another size than announced", chunks[0])
	}
	for _, c := range chunks {
		if sum := sha256.Sum256(content[:c.Offset+int64(len(c.Data))]); !bytes.Equal(sum[:], c.Hash) {
			t.Fatalf("%v has a wrong hash", c)
		}
	}
	return content, true
}

// A sending is a flow with the source alone, whose attempts start from any checkpoint.
type sending struct {
	t        testing.TB
	dir, own string
	counts   *counts
	wakes    chan struct{}
	opts     []dataflow.ReadOption[Chunk]
	onWait   func(what string) // may be nil
	newWatch func() scan.Watch // may be nil
	began    time.Time         // of the clock of each attempt

	end     context.CancelFunc
	ctx     context.Context
	lanes   []operator.Committed // the position in each lane
	readers []dataflow.Reader[Chunk]
	source  *directory
}

// scanner returns the scanner of the current attempt.
func (s *sending) scanner() *scan.Scanner {
	s.t.Helper()
	scanner, err := s.source.attempt.startScanner()
	if err != nil {
		s.t.Fatal(err)
	}
	return scanner
}

// counts has the counters of a step.
type counts struct {
	mu sync.Mutex
	n  map[string]int64
}

func (c *counts) add(name string, n int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.n[name] += n
}

func (c *counts) of(name string) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.n[name]
}

func newSending(t testing.TB, opts ...dataflow.ReadOption[Chunk]) *sending {
	s := &sending{
		t: t, dir: t.TempDir(), own: t.TempDir(), wakes: make(chan struct{}), opts: opts,
		counts: &counts{n: map[string]int64{}}, began: epoch,
	}
	t.Cleanup(func() {
		if s.end != nil {
			s.end()
		}
	})
	return s
}

func (s *sending) site() operator.Site {
	return operator.Site{
		Dir:   func() (string, error) { return s.own, nil },
		Log:   slog.New(slog.DiscardHandler),
		Count: s.counts.add,
		Wait: func(what string) func() {
			if s.onWait != nil {
				s.onWait(what)
			}
			return func() {}
		},
	}
}

// start ends the current attempt and begins the next one from a checkpoint, or from the beginning
// if there is none.
func (s *sending) start(checkpoint []operator.Committed) {
	s.t.Helper()
	if s.end != nil {
		s.end()
	}
	s.ctx, s.end = context.WithCancel(s.t.Context())
	d := source(s.t, s.dir, s.wakes, s.opts...)
	d.newWatch = func() scan.Watch { return &virtualWatch{wakes: s.wakes, now: s.began} }
	if s.newWatch != nil {
		d.newWatch = s.newWatch
	}
	if err := errors.Join(d.Resumes(checkpoint), d.Start(s.ctx, s.site())); err != nil {
		s.t.Fatal(err)
	}
	d.Restored(checkpoint)
	s.source = d

	s.lanes, s.readers = slices.Clone(checkpoint), nil
	if checkpoint == nil {
		// Splits reports unreadable files if the first listing is done by then. A flow goes on in that case.
		splits, err := d.Splits(s.ctx)
		if unlisted := operator.Unlisted(nil); err != nil && (splits == nil || !errors.As(err, &unlisted)) {
			s.t.Fatal(err)
		}
		for _, split := range splits {
			s.lanes = append(s.lanes, operator.Committed{Split: split})
		}
	}
	for i, p := range s.lanes {
		r, err := d.Open(s.ctx, p.Split, p.Offset)
		if err != nil {
			s.t.Fatal(err)
		}
		s.t.Cleanup(func() { _ = r.Close() })
		s.readers = append(s.readers, r)
		s.lanes[i].Done = false // in contrast to a flow, the test reads finished lanes again
	}
}

// read reads once from a lane, while the scanner lists the directory again and again.
func (s *sending) read(lane int) []Chunk {
	s.t.Helper()
	batch, done := operator.NewPool[Chunk]().Get(), make(chan error)
	go func() {
		in := operator.NewIntake[Chunk](operator.EventClock[Chunk]{}, nil)
		in.Begin(&operator.Fetch{Batch: batch, Most: 2}) // few, so that attempts end in the middle of files
		done <- s.readers[lane].Read(s.ctx, in)
	}()
	for {
		select {
		case s.wakes <- struct{}{}:
		case err := <-done:
			at := &s.lanes[lane]
			if at.Done = errors.Is(err, io.EOF); err != nil && !at.Done {
				s.t.Fatal(err)
			}
			at.Offset = s.readers[lane].Offset()
			return batch.Values
		}
	}
}

// readAll reads all lanes to their ends.
func (s *sending) readAll() (chunks []Chunk) {
	s.t.Helper()
	for lane := range s.lanes {
		for !s.lanes[lane].Done {
			chunks = append(chunks, s.read(lane)...)
		}
	}
	return chunks
}
