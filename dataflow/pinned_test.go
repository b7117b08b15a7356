package dataflow_test

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/internal/derivetest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/pattern"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/long"
)

func rowsOf(k numbers, name string) dataflow.Table[int64, int64] {
	return dataflow.Upsert(k, name, func(v int64) (int64, bool) { return v, true })
}

func tenth(_, v int64) int64 { return v % 10 }

func inHours(k numbers) dataflow.Windowed[int64, int64] {
	return dataflow.Window(k, window.Tumbling(time.Hour))
}

func always(int64) bool { return true }

// pinningVerbs has the verbs of the table in docs/operating/large-state.md, by the beginning of their rows. The steps
// whose names begin with "step" count. Each key has one record on the left, and ten keys have one on the right.
var pinningVerbs = map[string]func(l, r numbers){
	"`Upsert`, `Fold`": func(l, _ numbers) { rowsOf(l, "step") },
	"the same with `Expire`": func(l, _ numbers) {
		dataflow.Fold(l, "step", agg.Count[int64](), dataflow.Expire(time.Hour))
	},
	"`Top`":    func(l, _ numbers) { dataflow.Top(l, "step", 3, func(a, b int64) int { return int(a - b) }) },
	"`Dedupe`": func(l, _ numbers) { dataflow.Dedupe(l, "step", time.Hour) },
	"`Improving`": func(l, _ numbers) {
		dataflow.Improving(l, "step", func(v int64) int64 { return v }, cmp.Compare[int64])
	},
	"`Sort`": func(l, _ numbers) { // results have the time of the window's end
		early := dataflow.AggregateEarly(inHours(l), "early", agg.Count[int64](), dataflow.Every(0))
		byKey := dataflow.KeyBy(early, "key", func(r dataflow.Revision[int64, int64]) int64 { return r.Key })
		dataflow.Sort(byKey, "step")
	},
	"`Over`": func(l, _ numbers) {
		dataflow.Over(l, "step", dataflow.LastTime(time.Hour), agg.Count[int64](), tenth)
	},
	"`pattern.Find`": func(l, _ numbers) {
		pattern.Find(l, "step", pattern.Begin("a", always).Then("b", always), time.Hour)
	},
	"`AggregateEarly`": func(l, _ numbers) {
		dataflow.AggregateEarly(inHours(l), "step", agg.Count[int64](), dataflow.AtBarrier())
	},
	"`WindowTable`": func(l, _ numbers) {
		early := dataflow.AggregateEarly(inHours(l), "early", agg.Count[int64](), dataflow.Every(0))
		dataflow.WindowTable(early, "step", 0)
	},
	"`Attach`": func(l, r numbers) { dataflow.Attach(l, "step", r, sum) },
	"`Match`":  func(l, r numbers) { dataflow.Match(l, "step", r, sum) },
	"`Within`": func(l, r numbers) {
		dataflow.Within(l, "step", r, 0, time.Hour, func(int64, *int64, *int64) (int64, bool) { return 0, false })
	},
	"`AsOf`": func(l, r numbers) {
		dataflow.AsOf(r, "step", rowsOf(l, "rows"), func(int64, int64, bool) (int64, bool) { return 0, false })
	},
	"`JoinTables`": func(l, r numbers) {
		dataflow.JoinTables(rowsOf(l, "l"), "step", rowsOf(r, "r"), func(int64, *int64, *int64) (int64, bool) {
			return 0, true
		})
	},
	"`JoinBy`": func(l, r numbers) {
		dataflow.JoinBy(rowsOf(l, "l"), "step", rowsOf(r, "r"), func(v int64) int64 { return v % 10 },
			func(_, v int64, _ *int64) (int64, bool) { return v, true })
	},
	"`Regroup` that subtracts": func(l, _ numbers) {
		dataflow.Regroup(rowsOf(l, "l"), "step", func(k, _ int64) int64 { return k }, agg.Count[int64]())
	},
	"`Regroup` from stored rows": func(l, _ numbers) {
		dataflow.Regroup(rowsOf(l, "l"), "step", func(k, _ int64) int64 { return k / 4 }, agg.Last[int64]())
	},
	"`Rank`": func(l, _ numbers) {
		dataflow.Rank(rowsOf(l, "l"), "step", tenth, 3, func(a, b int64) int { return int(a - b) })
	},
	"`Serve`": func(l, _ numbers) { dataflow.Serve(rowsOf(l, "l"), "step") },
}

// A bench runs the operators of a graph by direct calls.
type bench struct {
	t        *testing.T
	steps    []*plan.Step
	ops      []operator.Operator
	measured []*state.Backend
	disk     derivetest.Disk
}

func benchOf(t *testing.T, build func(g *dataflow.Graph)) *bench {
	f := dataflow.Define("flow", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { build(g) })
	g, err := f.Build(f.Params())
	b := &bench{t: t}
	b.must(err)
	b.steps, b.ops = g.Steps, make([]operator.Operator, len(g.Steps))
	for i, s := range b.steps {
		if s.Source != nil {
			continue
		}
		cfg := state.Config{Groups: 1, Owned: []int{0}}
		backend := state.NewBackend(cfg)
		if strings.HasPrefix(s.Name, "step") {
			cfg = b.disk.Config(cfg)
			limit := cfg.Limit
			cfg.Limit = func(has int64) int64 { return min(limit(has), 256<<10) } // so that queues get horizons
			backend = state.NewBackend(cfg)
			b.measured = append(b.measured, backend)
		}
		b.ops[i] = s.New()
		if o, ok := b.ops[i].(operator.Opener); ok {
			b.must(o.Open(&operator.Runtime{
				Parallelism: 1, State: backend, Watermark: operator.MinTimestamp, Stopped: func() error { return nil },
				Now: func() operator.Timestamp { return 0 }, Count: func(string, int) {},
			}))
		}
	}
	return b
}

func (b *bench) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

// A benchOutbox passes the batches of a step to the first step that consumes them.
type benchOutbox struct {
	*bench
	from int
}

func (o benchOutbox) Emit(port int, batch operator.Batch) error {
	for i, s := range o.steps {
		for p, in := range s.Inputs {
			if in.From == o.from && in.Port == port {
				return o.ops[i].Process(p, batch, benchOutbox{o.bench, i})
			}
		}
	}
	batch.Release()
	return nil
}

// read emits the numbers below n from a source, and then advances the watermark of all steps a little.
func (b *bench) read(source int, n int64) {
	pool := operator.NewPool[int64]()
	for v := int64(0); v < n; {
		in := pool.Get()
		for ; v < n && in.Len() < operator.BatchSize; v++ {
			in.Append(v, operator.Timestamp(source+1))
		}
		b.must(benchOutbox{b, source}.Emit(0, in))
		for i, op := range b.ops {
			if w, ok := op.(operator.Watermarker); ok && v == n {
				b.must(w.Watermark(operator.Timestamp(source+2), benchOutbox{b, i}))
			}
		}
	}
}

func (b *bench) memory() (bytes int64) {
	for _, backend := range b.measured {
		backend.Measure()
		bytes += backend.Memory() + backend.Derived()
	}
	return bytes
}

// TestMemoryOfVerbsAsDocumented evicts all state of each verb. The remaining memory must agree with the manual.
func TestMemoryOfVerbsAsDocumented(t *testing.T) {
	long.Gate(t)
	page, err := os.ReadFile("../docs/operating/large-state.md")
	if err != nil {
		t.Fatal(err)
	}
	const keys = 5000
	for row, stage := range pinningVerbs {
		b := benchOf(t, func(g *dataflow.Graph) {
			self := func(v int64) int64 { return v }
			l := dataflowtest.FromSlice(g, "left", []int64{0}, atEpoch[int64]())
			r := dataflowtest.FromSlice(g, "right", []int64{0}, atEpoch[int64]())
			stage(dataflow.KeyBy(l, "lefts", self), dataflow.KeyBy(r, "rights", self))
		})
		b.read(0, keys)
		b.read(1, 10)
		all := b.memory() / keys
		b.disk.EvictAll(t, b.measured...)
		pinned := b.memory() / keys
		t.Logf("%s: %d bytes for a key, %d after eviction", row, all, pinned)

		cells := regexp.MustCompile(`(?m)^\| ` + regexp.QuoteMeta(row) + `.*\| (\d+) \|$`).FindSubmatch(page)
		err := errors.New("no row")
		if cells != nil {
			var documented int
			if documented, err = strconv.Atoi(string(cells[1])); pinned > int64(documented*5/4+2) {
				err = fmt.Errorf("it says %d", documented)
			}
		}
		if err != nil {
			t.Errorf("%s: %d bytes for a key stay in memory; the manual: %v", row, pinned, err)
		}
	}
}
