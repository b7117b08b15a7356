package actors

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// giveAllTo returns the change that gives all key groups to one task of each vertex.
func giveAllTo(index uint16) Change {
	return Change{Owners: func(_ *plan.Plan, a *plan.Assignment) error {
		for _, m := range a.Vertices {
			for g := range m.Owners {
				m.Owners[g] = index
			}
		}
		return nil
	}}
}

// evenly returns a source whose splits take turns with the numbers up to n. Each waits before each of its records.
func evenly(splits, n int, wait time.Duration) *scripted {
	s := &scripted{splits: map[string][]cue{}}
	for i := range n {
		id := fmt.Sprint(i % splits)
		if i < splits {
			s.order = append(s.order, id)
		}
		s.splits[id] = append(s.splits[id], cue{wait, ev{Key: i, At: int64(i), N: i}})
	}
	return s
}

// countsOfTen counts the records of a source by the last digit of their keys.
func countsOfTen(src dataflow.Source[ev], out dataflow.Sink[dataflow.Entry[int, int64]]) func(*dataflow.Graph) {
	return func(g *dataflow.Graph) {
		byKey := dataflow.KeyBy(dataflow.Read(g, "in", src), "by-key", func(e ev) int { return e.Key % 10 })
		dataflow.Write(dataflow.Rolling(byKey, "count", agg.Count[ev]()), "out", out)
	}
}

// wantCountsOnce checks that there are n rolling counts, and that the counts of each key rise from 1 without a gap.
func wantCountsOnce(t *testing.T, counts []dataflow.Entry[int, int64], n int) {
	t.Helper()
	seen, records := map[dataflow.Entry[int, int64]]bool{}, map[int]int64{}
	for _, e := range counts {
		records[e.Key]++
	}
	for _, e := range counts {
		if seen[e] || e.Value > records[e.Key] {
			t.Fatalf("%+v came twice, or a lower count is missing", e)
		}
		seen[e] = true
	}
	if len(counts) != n {
		t.Errorf("got %d counts, want %d", len(counts), n)
	}
}

// A passes counts how often a job passes each fault point.
type passes struct {
	mu sync.Mutex
	n  map[string]int
}

func (p *passes) add(point string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.n[point]++
}

// TestMoveLoadsState moves more entries to another host than a task may get at one barrier. Counts move at a single
// barrier, because the host loads them before. Windows take several.
func TestMoveLoadsState(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	const keys = 140_000
	for name, c := range map[string]struct {
		count    func(dataflow.Keyed[int, ev]) dataflow.Stream[int]
		switches int
	}{
		"counts": {func(k dataflow.Keyed[int, ev]) dataflow.Stream[int] {
			return dataflow.FilterMap(dataflow.Rolling(k, "count", agg.Count[ev]()), "second",
				func(e dataflow.Entry[int, int64]) (int, bool) { return e.Key, e.Value == 2 })
		}, 1},
		"windows": {func(k dataflow.Keyed[int, ev]) dataflow.Stream[int] {
			return dataflow.FilterMap(dataflow.Aggregate(dataflow.Window(k, window.Global()), "count", agg.Count[ev]()),
				"second", func(p pane) (int, bool) { return p.Key, p.Value == 2 })
		}, 5},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				src, out, passed := evenly(1, keys, 0), newLedger[int](), &passes{n: map[string]int{}}
				src.splits["0"] = append(src.splits["0"], src.splits["0"]...)
				src.splits["0"][keys].wait = 2 * time.Second
				cfg := Config{Hosts: 2, Parallelism: 2, CheckpointInterval: -1, Faults: passed.add}
				cfg.Assign = func(p *plan.Plan, hosts int) *plan.Assignment {
					a := plan.Assign(p, hosts)
					_ = giveAllTo(0).Owners(p, a)
					return a
				}
				j := runJob(t, cfg, func(g *dataflow.Graph) {
					dataflow.Write(c.count(dataflow.KeyBy(dataflow.Read(g, "in", src), "by-key", keyOfEv)), "out", out)
				})

				time.Sleep(time.Second)
				if err := j.Move(t.Context(), giveAllTo(1)); err != nil {
					t.Error(err)
				}
				j.end(false)
				wantNumbers(t, out.all(), func(int) int { return 1 }, keys)
				if s := j.Stats(); passed.n[env.BeforeSwitch] != c.switches || s.Attempt != 1 {
					t.Errorf("%d switches in %d attempts, want %d in one",
						passed.n[env.BeforeSwitch], s.Attempt, c.switches)
				}
			})
		})
	}
}

// hoarder keeps a long text for each key.
type hoarder struct{ text dataflow.Value[string] }

const hoardBytes = 32 << 10

func (h *hoarder) Process(c *dataflow.Context[int, int], e ev) error {
	c.Emit(e.N)
	return h.text.Set(c, strings.Repeat("x", hoardBytes))
}

// TestMoveNeedsRoom lets two hosts have state that fits the memory goal of each, and asks to move all to one of them.
func TestMoveNeedsRoom(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		src, sized := &scripted{endless: true}, make(chan struct{})
		src.list = func(context.Context, int) []string {
			<-sized
			return []string{"0"}
		}
		cfg := Config{Hosts: 2, Parallelism: 2, Goals: governor.Goals{Memory: 128 << 20}}
		j := runJob(t, cfg, func(g *dataflow.Graph) {
			byKey := dataflow.KeyBy(dataflow.Read(g, "in", src), "by-key", keyOfEv)
			dataflow.Write(dataflow.Process(byKey, "hoard", func() *hoarder {
				return &hoarder{dataflow.NewValue[string]("text")}
			}), "out", newLedger[int]())
		})
		src.splits = evenly(1, int(j.Bound().State*11/10/hoardBytes), 0).splits
		close(sized)

		time.Sleep(time.Second)
		err := j.Move(t.Context(), giveAllTo(1))
		if err == nil || errors.Is(err, ErrNotLive) || !strings.Contains(err.Error(), "memory goal leaves") {
			t.Errorf("got %v, want a refusal", err)
		}
		time.Sleep(time.Second)
		if s := j.Stats(); s.Attempt != 1 || s.Phase != stats.Running {
			t.Errorf("attempt %d is %s, want that the first one goes on", s.Attempt, s.Phase)
		}
		j.end(true)
	})
}

// readOnce is a source that cannot be read again.
type readOnce struct{ *scripted }

func (readOnce) Replayable() bool { return false }

// TestMoveIsNotLive asks for changes that a running attempt cannot make. The flow goes on.
func TestMoveIsNotLive(t *testing.T) {
	t.Parallel()
	dropFirstReader := Change{Owners: func(_ *plan.Plan, a *plan.Assignment) error {
		a.Vertices[0].Tasks = a.Vertices[0].Tasks[1:]
		return nil
	}}
	batches := &MicroBatch{
		Interval: 10 * time.Millisecond, Every: 10,
		Policy: func() governor.BatchPolicy { return governor.FixedBatch(10) },
	}
	const n = 60
	for reason, c := range map[string]struct {
		src     dataflow.Source[ev]
		batches *MicroBatch
		change  Change
	}{
		"cannot read its input again": {readOnce{evenly(2, n, 10*time.Millisecond)}, nil, dropFirstReader},
		"have ended their input":      {evenly(1, n, 10*time.Millisecond), nil, dropFirstReader},
		"micro-batches":               {evenly(2, n, 10*time.Millisecond), batches, giveAllTo(0)},
	} {
		t.Run(reason, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				out := newLedger[dataflow.Entry[int, int64]]()
				j := runJob(t, Config{Parallelism: 2, MicroBatch: c.batches}, nil, func(*dataflow.Flow) *dataflow.Flow {
					return dataflow.Define("test", dataflow.BestEffort, func(g *dataflow.Graph, _ struct{}) {
						countsOfTen(c.src, out)(g)
					})
				})
				time.Sleep(100 * time.Millisecond)
				err := j.Move(t.Context(), c.change)
				if !errors.Is(err, ErrNotLive) || !strings.Contains(err.Error(), reason) {
					t.Errorf("got %v", err)
				}
				j.end(false)
				wantCountsOnce(t, out.all(), n)
			})
		})
	}
}

// TestMoveWaitsForListing changes the readers of a source that has yet to find its splits.
func TestMoveWaitsForListing(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		const n = 100
		src, out := evenly(4, n, 10*time.Millisecond), newLedger[dataflow.Entry[int, int64]]()
		src.list = func(ctx context.Context, _ int) []string {
			env.Wait(ctx, time.Second)
			return src.order
		}
		j := runJob(t, Config{Parallelism: 2}, countsOfTen(src, out))
		time.Sleep(100 * time.Millisecond)
		if err := j.Move(t.Context(), Change{Parallelism: 3}); err != nil {
			t.Error(err)
		}
		j.end(false)
		wantCountsOnce(t, out.all(), n)
	})
}

// TestDrainDuringMove drains a flow in each phase of a move. All records that were read are counted once.
func TestDrainDuringMove(t *testing.T) {
	t.Parallel()
	for _, point := range env.MovePoints() {
		t.Run(point, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				src, out := evenly(6, 600, 10*time.Millisecond), newLedger[dataflow.Entry[int, int64]]()
				src.endless, src.grows = true, true
				var job atomic.Pointer[running]
				j := runJob(t, Config{Hosts: 2, Parallelism: 3, StoreBytes: 16 << 20, Faults: func(p string) {
					if p == point {
						job.Load().Drain()
						time.Sleep(time.Millisecond) // the request arrives before the move goes on
					}
				}}, countsOfTen(src, out), withKeyGroups(zooGroups))
				job.Store(j)

				time.Sleep(100 * time.Millisecond)
				change := giveAllTo(1)
				change.Parallelism = 2
				if err := j.Move(t.Context(), change); err != nil && !errors.Is(err, ErrNotRunning) {
					t.Error(err)
				}
				j.end(false)
				s := j.Stats()
				wantCountsOnce(t, out.all(), int(s.Total().Read))
			})
		})
	}
}

// TestMovesWithIdleSplits lets splits fall silent one after the other while they move. Windows fire once, and all but
// the last ones before the input ends.
func TestMovesWithIdleSplits(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		const splits, n, size = 4, 400, 20
		src, out := evenly(splits, n, 10*time.Millisecond), newLedger[pane]()
		src.endless, src.grows = true, true
		want := map[flat]int{}
		for i, id := range src.order {
			src.splits[id] = src.splits[id][:(i+1)*n/splits/splits]
			for _, c := range src.splits[id] {
				want[flat{key: c.ev.Key % 10, start: c.ev.At / size * size}]++
			}
		}
		j := runJob(t, Config{Hosts: 3, Parallelism: 2, StoreBytes: 16 << 20}, func(g *dataflow.Graph) {
			in := dataflow.Read(g, "in", src, dataflow.EventTime(evTime, 0), dataflow.Idle[ev](40*time.Millisecond))
			byKey := dataflow.KeyBy(in, "by-key", func(e ev) int { return e.Key % 10 })
			cut := dataflow.Window(byKey, window.Tumbling(size*time.Millisecond))
			dataflow.Write(dataflow.Aggregate(cut, "count", agg.Count[ev]()), "out", out)
		}, withKeyGroups(zooGroups))

		end := keepMoving(t, j.Job, 1, 150)
		time.Sleep(1200 * time.Millisecond)
		moves := end()
		time.Sleep(200 * time.Millisecond)
		j.end(true)

		for _, p := range out.all() {
			want[flat{key: p.Key, start: p.Start.UnixMilli()}] -= int(p.Value)
		}
		for f, missing := range want {
			if missing != 0 && f.start < n-size {
				t.Errorf("%+v: %d records are missing", f, missing)
			}
		}
		if s := j.Stats(); moves < 8 || s.Attempt != 1 {
			t.Errorf("%d moves in %d attempts, want 8 in one", moves, s.Attempt)
		}
	})
}

// TestMovesOfFileSink replaces the tasks that write files. Each line is in one file.
func TestMovesOfFileSink(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		const n = 300
		dir := t.TempDir()
		j := runJob(t, Config{Parallelism: 2}, func(g *dataflow.Graph) {
			in := dataflow.Rebalance(dataflow.Read(g, "in", evenly(5, n, 10*time.Millisecond)))
			lines := dataflow.Map(in, "text", func(e ev) string { return strconv.Itoa(e.N) })
			file.WriteLines(lines, "out", filepath.Join(dir, "lines"))
		})
		end := keepMoving(t, j.Job, 2, 80)
		<-j.done
		moves := end()
		j.end(false)

		var got []int
		paths, _ := filepath.Glob(filepath.Join(dir, "lines-*"))
		for _, path := range paths {
			b, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			for _, line := range strings.Fields(string(b)) {
				number, _ := strconv.Atoi(line)
				got = append(got, number)
			}
		}
		wantNumbers(t, got, func(int) int { return 1 }, n)
		if moves < 3 {
			t.Errorf("only %d moves", moves)
		}
	})
}
