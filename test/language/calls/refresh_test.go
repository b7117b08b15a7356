//go:build system

package calls

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// versions is a table whose one row is the number of the load. A load takes 250 ms.
type versions struct {
	loads, latest atomic.Int64
	trouble       atomic.Pointer[func() error]
}

func (v *versions) Load() (map[int]int64, error) {
	n := v.loads.Add(1)
	pass(250 * time.Millisecond)
	if f := v.trouble.Load(); f != nil {
		return nil, (*f)()
	}
	v.latest.Store(n)
	return map[int]int64{0: n}, nil
}

func TestRefresh(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var table versions
		var seen atomic.Int64
		j := start(t, actors.Config{Parallelism: 5, Restart: once}, func(g *dataflow.Graph) {
			in := gen.Records(g, "in", -1, func(int64) int64 { return table.latest.Load() }, gen.Rate[int64](23))
			discard(dataflow.Lookup(in, "lookup", dataflow.Refresh(&table, 750*time.Millisecond),
				func(int64) int { return 0 }, func(known, version int64, _ bool) (int64, bool) {
					seen.Add(1)
					if version < max(1, table.latest.Load()-1, known-1) {
						t.Errorf("a record sees version %d of %d", version, table.latest.Load())
					}
					return version, true
				}), "out")
		})
		expect := func(after time.Duration, loads, succeeded, failed int64) {
			t.Helper()
			before := seen.Load()
			pass(after)
			got := []int64{table.loads.Load(), j.count("lookup", "reloads"), j.count("lookup", "reloads failed")}
			if want := []int64{loads, succeeded, failed}; !slices.Equal(got, want) || seen.Load() == before {
				t.Errorf("loads, reloads and failures are %v, want %v; %d records", got, want, seen.Load()-before)
			}
		}
		expect(3500*time.Millisecond, 4, 3, 0) // once for all subtasks

		go j.Move(t.Context(), actors.Change{Parallelism: 1})
		table.trouble.Store(new(func() error { return errors.New("away") }))
		expect(2*time.Second, 6, 3, 2)
		go j.Move(t.Context(), actors.Change{Parallelism: 3})
		table.trouble.Store(new(func() error { panic("oops") }))
		expect(time.Second, 7, 3, 3)
		table.trouble.Store(nil)
		expect(time.Second, 8, 4, 3)

		release := make(chan error)
		defer close(release)
		table.trouble.Store(new(func() error { return <-release }))
		expect(62*time.Second, 9, 4, 3)
		began := time.Now()
		if err := j.stop(); err != nil || time.Since(began) > time.Second || j.count("lookup", "reloads overdue") != 1 {
			t.Errorf("while a load hangs, the stop took %v and returned %v; counters %v",
				time.Since(began), err, j.Stats().Counters)
		}
	})
}

func TestRefreshFile(t *testing.T) {
	type price struct {
		Item  string
		Cents int
	}
	virtual.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "prices.csv")
		var seen *dataflowtest.Collected[int]
		build := func(g *dataflow.Graph) {
			prices := dataflow.Refresh(file.SideCSV(path, func(p price) string { return p.Item }), time.Second)
			in := gen.Sequence(g, "in", 60, gen.Rate[int64](10), gen.Splits[int64](1))
			seen = dataflowtest.Collect(dataflow.Lookup(in, "lookup", prices, func(int64) string { return "tea" },
				func(_ int64, p price, _ bool) (int, bool) { return p.Cents, true }), "out")
		}
		if err := start(t, actors.Config{}, build).wait(); err == nil || !strings.Contains(err.Error(), "prices.csv") {
			t.Errorf("without the file: %v", err)
		}

		var j *job
		for _, rows := range []string{"tea,1", "tea,oops", "tea,3"} {
			if err := os.WriteFile(path, []byte("Item,Cents\n"+rows+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			if j == nil {
				j = start(t, actors.Config{}, build)
			}
			pass(1700 * time.Millisecond)
		}
		if err := j.wait(); err != nil || !slices.Equal(slices.Compact(seen.Values()), []int{1, 3}) {
			t.Errorf("prices %v, error %v", seen.Values(), err)
		}
	})
}

// TestRefreshWhileReading also runs under the race detector. It ends when a record has seen the tenth table.
func TestRefreshWhileReading(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		var loads atomic.Int64
		table := dataflow.SideFunc[int64, int64](func() (map[int64]int64, error) {
			return map[int64]int64{0: loads.Add(1)}, nil
		})
		seen := make(chan struct{})
		signal := sync.OnceFunc(func() { close(seen) })
		j := start(t, actors.Config{Parallelism: 3}, func(g *dataflow.Graph) {
			in := gen.Sequence(g, "in", -1, gen.Rate[int64](5000))
			discard(dataflow.Lookup(in, "lookup", dataflow.Refresh(table, time.Millisecond),
				func(int64) int64 { return 0 }, func(n, version int64, _ bool) (int64, bool) {
					if version >= 10 {
						signal()
					}
					return n, true
				}), "out")
		})
		select {
		case <-seen:
		case <-j.ended:
			t.Fatal(j.err)
		}
	})
}
