package actors

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/internal/task"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// shelf is a source of n records, one for each second of event time. Its splits either follow one another or cover
// the same time.
type shelf struct {
	n, splits int
	overlap   bool
	batch     int // records a batch
	fail      func(i int) error
	open      atomic.Int64
	most      atomic.Int64
}

func (s *shelf) Splits(context.Context) (all []operator.Split, err error) {
	for i := range s.splits {
		all = append(all, operator.Split{ID: fmt.Sprint(i)})
	}
	return all, nil
}
func (s *shelf) Grows() bool      { return false }
func (s *shelf) Replayable() bool { return true }
func (s *shelf) Open(_ context.Context, sp operator.Split, offset []byte) (dataflow.Reader[ev], error) {
	for now := s.open.Add(1); ; {
		if most := s.most.Load(); now <= most || s.most.CompareAndSwap(most, now) {
			break
		}
	}
	i := 0
	fmt.Sscan(sp.ID, &i)
	r := &shelfReader{s: s, next: s.n * i / s.splits, end: s.n * (i + 1) / s.splits, step: 1}
	if s.overlap {
		r.next, r.end, r.step = i, s.n, s.splits
	}
	if offset != nil {
		r.next = int(binary.BigEndian.Uint64(offset))
	}
	return r, nil
}

type shelfReader struct {
	s               *shelf
	next, end, step int
}

func (r *shelfReader) Read(_ context.Context, in *operator.Intake[ev]) error {
	for ; !in.Full() && in.Len() < r.s.batch && r.next < r.end; r.next += r.step {
		if r.s.fail != nil {
			if err := r.s.fail(r.next); err != nil {
				return err
			}
		}
		in.Append(ev{Key: r.next % 3, At: int64(r.next) * 1000, N: r.next}, operator.MinTimestamp)
	}
	if r.next >= r.end {
		return io.EOF
	}
	return nil
}
func (r *shelfReader) Offset() []byte {
	return binary.BigEndian.AppendUint64(nil, uint64(r.next))
}
func (r *shelfReader) Close() error { r.s.open.Add(-1); return nil }

// spread measures how far apart in event time the records of a flow are read: the distance of each record from the
// first one that has not been read.
type spread struct {
	mu   sync.Mutex
	want []int64 // event times to come, in order
	seen map[int64]int
	most time.Duration
	n    int
}

func newSpread(times ...int64) *spread {
	slices.Sort(times)
	return &spread{want: times, seen: map[int64]int{}}
}

func (s *spread) note(e ev) ev {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.n++
	s.seen[e.At]++
	for len(s.want) > 0 && s.seen[s.want[0]] > 0 {
		s.seen[s.want[0]]--
		s.want = s.want[1:]
	}
	if len(s.want) > 0 {
		s.most = max(s.most, time.Duration(e.At-s.want[0])*time.Millisecond)
	}
	return e
}

func (s *spread) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.n
}

func secondsTo(n int) (all []int64) {
	for i := range n {
		all = append(all, int64(i)*1000)
	}
	return all
}

// TestSplitsAreReadTogether cuts the same records into few and many splits, one after the other and side by side in
// time, and reads them with few and many subtasks. The windows are always the same, and no record is late. The
// distance in event time between readers, which determines the size of the windows' state, does not depend on the
// splits, and neither does the number of readers.
func TestSplitsAreReadTogether(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	const n, drift = 12_000, 10 * time.Minute
	for _, c := range []struct {
		splits  int
		overlap bool
	}{{1, false}, {40, false}, {200, false}, {40, true}, {100, true}} {
		for p := 1; p <= 3; p++ {
			t.Run(fmt.Sprintf("%d splits, overlap %v, parallelism %d", c.splits, c.overlap, p), func(t *testing.T) {
				virtual.TestOrLive(t, func(t *testing.T) {
					src := &shelf{n: n, splits: c.splits, overlap: c.overlap, batch: 100}
					batch := 100 * time.Second
					if c.overlap {
						src.batch = 4
						batch = time.Duration(4*c.splits) * time.Second
					}
					far := newSpread(secondsTo(n)...)
					out, late, build := windowedBy(src, far.note, dataflow.MaxDrift[ev](drift))
					runJob(t, Config{Parallelism: p, Linger: time.Millisecond}, build).end(false)
					if got := late.all(); len(got) > 0 {
						t.Errorf("%d records came late, such as %+v", len(got), got[0])
					}
					if panes := out.all(); len(panes) != n || total(panes) != n {
						t.Errorf("got %d windows with %d records, want %d of one each", len(panes), total(panes), n)
					}
					if most := drift + batch; far.most > most {
						t.Errorf("records were read %v ahead of others, want at most %v", far.most, most)
					}
					if most := int64(max(task.MaxPeeks, task.MaxReaders*p)); src.most.Load() > most {
						t.Errorf("%d readers were open at once, want at most %d", src.most.Load(), most)
					}
				})
			})
		}
	}
}

// TestSplitsAreReadTogetherAfterFailures does the same with failures and stops in between, and with another
// parallelism after each. A checkpoint has each split exactly once.
func TestSplitsAreReadTogetherAfterFailures(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	const n = 6000
	for _, overlap := range []bool{false, true} {
		virtual.TestOrLive(t, func(t *testing.T) {
			var reads, left atomic.Int64
			left.Store(5)
			src := &shelf{n: n, splits: 90, overlap: overlap, batch: 5}
			src.fail = func(int) error {
				k := reads.Add(1)
				if k%5 == 0 {
					<-time.After(50 * time.Microsecond)
				}
				if k%1000 == 999 && left.Add(-1) >= 0 {
					return errors.New("unplugged")
				}
				return nil
			}
			out, late, build := windowedBy(src, func(e ev) ev { return e }, dataflow.MaxDrift[ev](5*time.Minute))
			dir := t.TempDir()
			run := 0
			for ended := false; !ended; run++ {
				cfg := Config{Dir: dir, Parallelism: 1 + run%3, CheckpointInterval: 2 * time.Millisecond,
					Linger: time.Millisecond}
				if run == 2 { // in the middle of batches
					cfg = laws[len(laws)-1].apply(cfg)
				}
				r := runJob(t, cfg, build)
				if run < 4 {
					select {
					case <-r.done:
					case <-time.After(15 * time.Millisecond):
					}
					r.halt()
					continue
				}
				<-r.done
				ended = r.err == nil
				r.halt()
			}
			time.Sleep(2 * time.Second)
			if got := late.all(); len(got) > 0 {
				t.Errorf("%d records came late, such as %+v", len(got), got[0])
			}
			if panes := out.all(); len(panes) != n || total(panes) != n {
				t.Errorf("got %d windows with %d records, want %d of one each", len(panes), total(panes), n)
			}
			if left.Load() > 0 {
				t.Errorf("%d failures did not happen", left.Load())
			}
		})
	}
}

// TestSourcesAreReadTogether reads one source much faster than another source of the same flow. The fast one waits
// for the slow one until that ends, falls silent, or has no event times.
func TestSourcesAreReadTogether(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	const n, drift = 10_000, 10 * time.Minute
	tests := []struct {
		name     string
		endless  bool
		other    []cue
		drift    time.Duration // of the other
		bounded  bool          // what is read ahead
		complete bool          // the fast one is read to its end
	}{
		{"slow", false, sparse(n, 1), drift, true, true},
		{"short", false, sparse(n/2, 1), drift, true, true},
		{"silent from its beginning on", true, nil, drift, false, true},
		{"silent in the middle", true, sparse(n/2, 1), drift, false, true},
		{"of another time", false, sparse(n, -1000), -1, false, true},
	}
	for _, test := range tests {
		for p := 1; p <= 2; p++ {
			t.Run(fmt.Sprint(test.name, ", parallelism ", p), func(t *testing.T) {
				virtual.Test(t, func(t *testing.T) {
					fast := &shelf{n: n, splits: 7, batch: 100}
					slow := &scripted{order: []string{"a"}, endless: test.endless,
						splits: map[string][]cue{"a": test.other}}
					times := secondsTo(n)
					for _, c := range test.other {
						times = append(times, c.ev.At)
					}
					far, quick := newSpread(times...), newSpread()
					r := runJob(t, Config{Parallelism: p, Linger: time.Millisecond}, func(g *dataflow.Graph) {
						stamps := dataflow.EventTime(evTime, 0)
						a := dataflow.Read(g, "fast", fast, stamps, dataflow.MaxDrift[ev](drift))
						b := dataflow.Read(g, "slow", slow, stamps, dataflow.MaxDrift[ev](test.drift))
						a = dataflow.Map(dataflow.Map(a, "count", quick.note), "note a", far.note)
						dataflow.Write(a, "a out", newLedger[ev]())
						dataflow.Write(dataflow.Map(b, "note b", far.note), "b out", newLedger[ev]())
					})
					if test.endless {
						for range 300 {
							if quick.count() == n {
								break
							}
							time.Sleep(time.Second)
						}
					}
					r.end(test.endless)
					if most := drift + 200*time.Second; test.bounded && far.most > most {
						t.Errorf("records were read %v ahead of others, want at most %v", far.most, most)
					}
					if got := quick.count(); got != n {
						t.Errorf("got %d records of the fast source, want %d", got, n)
					}
				})
			})
		}
	}
}

// sparse is a source with a record for every hundred seconds of event time. Each record takes a millisecond.
func sparse(n int, sign int64) (cues []cue) {
	for i := 0; i < n; i += 100 {
		cues = append(cues, cue{time.Millisecond, ev{At: sign * int64(i) * 1000}})
	}
	return cues
}
