//go:build system

package memory

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/large"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/process"
)

// child has the command line of a process, without the flags that all processes have.
type child struct {
	Flow, Args string
	Dir        string
	Unwatched  *large.Work // in place of a command line; see runUnwatched
}

// report is what a process prints at its end.
type report struct {
	Code   int
	Stderr string
	Peak   int64 // highest resident memory in bytes
}

func TestMain(m *testing.M) { os.Exit(process.Main(m, runChild)) }

func runChild(c child) (report, bool) {
	if c.Unwatched != nil {
		if err := runUnwatched(*c.Unwatched, c.Dir); err != nil {
			return report{Code: cluster.ExitFailure, Stderr: err.Error()}, true
		}
		return report{Peak: large.Peak(os.Getpid())}, true
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	spills := large.Flow(func() bool { // it stops at its mark
		stop()
		return true
	})
	var stdout, stderr bytes.Buffer
	code := cluster.Run(ctx, cluster.Options{
		Flows: []*dataflow.Flow{fats, states, grows, swells, leaps, churns, maps, tables, falls, hoards, spills},
		Args:  append([]string{"child", "-flow", c.Flow, "-state", c.Dir}, strings.Fields(c.Args)...),
		Env:   func(string) string { return "" }, Stdout: &stdout, Stderr: &stderr,
	})
	return report{code, stderr.String(), large.Peak(os.Getpid())}, true
}

// fatSize is the size of a large value. It is a little less than the largest record.
const fatSize = 60_000

type fat struct {
	I    int64
	Text string
}

// fats is a flow whose steps make many large records of each small one. The number of small records in flight has no
// effect on its memory.
var fats = dataflow.Define("fats", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
	var all []dataflow.Stream[fat]
	for n := range 6 {
		in := gen.Records(g, fmt.Sprint("in", n), 4, func(i int64) int64 { return i }, gen.Splits[int64](1))
		all = append(all, dataflow.FlatMap(in, fmt.Sprint("fat", n), func(i int64) iter.Seq[fat] {
			return func(yield func(fat) bool) {
				for range 600 {
					if !yield(fat{i, strings.Repeat("x", fatSize)}) {
						return
					}
				}
			}
		}))
	}
	one := dataflow.Rebalance(dataflow.Union(all[0], "all", all[1:]...))
	byKey := dataflow.KeyBy(dataflow.Filter(one, "any", func(fat) bool { return true }), "key",
		func(f fat) int64 { return f.I % 10 })
	counts := dataflow.Rolling(byKey, "count", agg.Count[fat]())
	dataflow.Write(counts, "out", void[operator.Entry[int64, int64]]{})
})

// states is a flow with much state.
var states = dataflow.Define("states", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
	in := gen.Records(g, "in", 600_000, func(i int64) string { return fmt.Sprintf("key number %d", i%300_000) },
		gen.Splits[string](1))
	last := dataflow.Rolling(dataflow.KeyBy(in, "key", func(s string) string { return s }), "last", agg.Last[string]())
	dataflow.Write(last, "out", void[operator.Entry[string, string]]{})
})

// grows is a flow whose state grows without end.
var grows = dataflow.Define("grows", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
	in := gen.Records(g, "in", 1<<40, func(i int64) string { return fmt.Sprintf("key number %d", i) },
		gen.Splits[string](1))
	last := dataflow.Rolling(dataflow.KeyBy(in, "key", func(s string) string { return s }), "last", agg.Last[string]())
	dataflow.Write(last, "out", void[operator.Entry[string, string]]{})
})

// swells is a flow with few keys. Their values consist of large records and grow without end.
var swells = dataflow.Define("swells", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
	in := gen.Records(g, "in", 1<<40, func(i int64) fat { return fat{i, strings.Repeat("x", fatSize)} },
		gen.Splits[fat](1), dataflow.EventTime(func(f fat) time.Time { return time.UnixMilli(f.I) }, 0))
	byKey := dataflow.KeyBy(in, "key", func(f fat) int64 { return f.I % 500 })
	all := dataflow.Aggregate(dataflow.Window(byKey, window.Session(time.Hour)), "all",
		agg.TopN(1<<30, func(a, b fat) int { return int(a.I - b.I) }))
	dataflow.Write(all, "out", void[dataflow.Pane[int64, []fat]]{})
})

// leaps is a flow whose state grows by kilobytes with each small record.
var leaps = dataflow.Define("leaps", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
	in := gen.Sequence(g, "in", 1<<40, gen.Splits[int64](1))
	byNumber := dataflow.KeyBy(in, "key", func(i int64) int64 { return i })
	pages := dataflow.Process(byNumber, "page", func() *page {
		return &page{dataflow.NewValue[string]("text"), 5000}
	})
	dataflow.Write(pages, "out", void[int64]{})
})

type page struct {
	text dataflow.Value[string]
	size int
}

func (p *page) Process(c *dataflow.Context[int64, int64], _ int64) error {
	return p.text.Set(c, strings.Repeat("x", p.size))
}

// churns is a flow whose large values all change many times during a checkpoint.
var churns = dataflow.Define("churns", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
	in := gen.Sequence(g, "in", 200_000, gen.Splits[int64](1))
	byNumber := dataflow.KeyBy(in, "key", func(i int64) int64 { return i % 2500 })
	pages := dataflow.Process(byNumber, "page", func() *page {
		return &page{dataflow.NewValue[string]("text"), fatSize}
	})
	dataflow.Write(pages, "out", void[int64]{})
})

// falls is a flow with large values in a step that fails several times.
var falls = dataflow.Define("falls", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
	in := gen.Sequence(g, "in", 60_000, gen.Splits[int64](1), gen.Rate[int64](10_000))
	byNumber := dataflow.KeyBy(in, "key", func(i int64) int64 { return i % 1000 })
	failures := 0
	pages := dataflow.Process(byNumber, "page", func() *faller {
		return &faller{page{dataflow.NewValue[string]("text"), fatSize}, &failures}
	})
	dataflow.Write(pages, "out", void[int64]{})
})

// faller fails once after every 12,000 records.
type faller struct {
	page
	failures *int
}

func (f *faller) Process(c *dataflow.Context[int64, int64], i int64) error {
	if i > int64(12_000*(*f.failures+1)) {
		*f.failures++
		return errors.New("once more")
	}
	return f.page.Process(c, i)
}

// hoards is a flow whose function keeps memory outside of the state.
var hoards = dataflow.Define("hoards", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
	in := gen.Sequence(g, "in", 1<<40, gen.Splits[int64](1), gen.Rate[int64](1000))
	var hoard []string
	kept := dataflow.Map(in, "keep", func(i int64) int64 {
		hoard = append(hoard, strings.Repeat("x", fatSize))
		return i
	})
	dataflow.Write(kept, "out", void[int64]{})
})

// tables is a flow whose step has many values for each key. Each record changes all of them.
var tables = dataflow.Define("tables", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
	in := gen.Sequence(g, "in", 20_000, gen.Splits[int64](1))
	byNumber := dataflow.KeyBy(in, "key", func(i int64) int64 { return i % 2000 })
	books := dataflow.Process(byNumber, "book", func() *book {
		b := &book{}
		for i := range 12 {
			b.Pages = append(b.Pages, dataflow.NewValue[string](fmt.Sprint("page ", i)))
		}
		return b
	})
	dataflow.Write(books, "out", void[int64]{})
})

type book struct{ Pages []dataflow.Value[string] }

func (b *book) Process(c *dataflow.Context[int64, int64], _ int64) error {
	for _, p := range b.Pages {
		if err := p.Set(c, strings.Repeat("x", 3000)); err != nil {
			return err
		}
	}
	return nil
}

// maps is a flow whose values are maps, which grow to a thousand entries.
var maps = dataflow.Define("maps", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
	in := gen.Sequence(g, "in", 1<<40, gen.Splits[int64](1))
	byNumber := dataflow.KeyBy(in, "key", func(i int64) int64 { return i/100_000*100 + i%100 })
	counts := dataflow.Process(byNumber, "count", func() *counter {
		return &counter{dataflow.NewValue[map[string]int64]("counts")}
	})
	dataflow.Write(counts, "out", void[int64]{})
})

type counter struct {
	counts dataflow.Value[map[string]int64]
}

func (p *counter) Process(c *dataflow.Context[int64, int64], i int64) error {
	m, ok, err := p.counts.Lookup(c)
	if err != nil {
		return err
	}
	if !ok {
		m = map[string]int64{}
	}
	m[fmt.Sprint(i)]++
	return p.counts.Set(c, m)
}

// void is a sink that discards its records.
type void[T any] struct{}

func (void[T]) Delivery() operator.Delivery                      { return operator.Idempotent }
func (void[T]) Recover(context.Context, operator.Recovery) error { return nil }
func (void[T]) Commit(context.Context, []byte) error             { return nil }
func (v void[T]) Open(context.Context, operator.Place) (dataflow.Writer[T], error) {
	return v, nil
}
func (void[T]) Write(context.Context, *operator.Records[T]) error { return nil }
func (void[T]) Prepare(uint64) (operator.Prepared, error)         { return nil, nil }
func (void[T]) Close() error                                      { return nil }

var (
	boundText = regexp.MustCompile(`memory bound ([0-9.]+ [KMG]iB)`)
	timesText = regexp.MustCompile(`up to ([0-9]+) × state`)
	stateText = regexp.MustCompile(`state of [0-9,]+ entr(?:y|ies) in ([0-9.]+ [KMG]?i?B)`)
)

// TestResidentStaysInBounds runs flows and compares the highest resident memory of their processes with the bound
// that the programs print at the start.
func TestResidentStaysInBounds(t *testing.T) {
	if large.Peak(os.Getpid()) == 0 {
		t.Skip("the system does not provide the highest resident memory")
	}
	tests := []child{
		{Flow: "fats"},
		{Flow: "states", Args: "-interval 200ms"},
		{Flow: "churns", Args: "-memory 320MiB -interval 200ms"},
		{Flow: "falls", Args: "-memory 200MiB -interval 200ms"},
		{Flow: "fats", Args: "-parallelism 3"},
		{Flow: "fats", Args: "-memory 200MiB"},
		{Flow: "fats", Args: "-memory 320MiB -parallelism 2"},
		{Flow: "states", Args: "-memory 256MiB -interval 200ms"},
		{Flow: "tables", Args: "-memory 200MiB -interval 100ms"},
		{Flow: "churns", Args: "-memory 320MiB -interval 50ms -parallelism 2"},
	}
	for _, c := range tests {
		t.Run(c.Flow+c.Args, func(t *testing.T) {
			if c.Flow == "churns" || c.Flow == "falls" {
				long.Only(t)
			}
			checkBound(t, c)
		})
	}
}

// checkBound runs a flow to its end. Its memory must stay below its bound.
func checkBound(t *testing.T, c child) {
	t.Helper()
	c.Dir = t.TempDir()
	var r report
	process.Start(t, c, 3*time.Minute).Wait(t, &r)
	if r.Code != cluster.ExitOK {
		t.Fatalf("exit code %d: %s", r.Code, r.Stderr)
	}
	bound := printed(t, boundText, r.Stderr)
	if !strings.Contains(c.Args, "-memory") {
		factor := timesText.FindStringSubmatch(r.Stderr)
		if factor == nil {
			t.Fatalf("the factor for state is missing in: %s", r.Stderr)
		}
		n, _ := strconv.ParseInt(factor[1], 10, 64)
		bound += n * printed(t, stateText, r.Stderr)
	}
	limit := bound
	if strings.Contains(c.Args, "-memory") {
		limit += bound / 10
	}
	t.Logf("highest resident memory %d MiB, bound %d MiB", r.Peak>>20, bound>>20)
	if r.Peak > limit {
		t.Errorf("resident memory: got %d MiB, want at most %d MiB", r.Peak>>20, limit>>20)
	}
}

// TestStateAboveTheGoal runs flows whose state grows without end. A flow stops and saves its state when it reaches
// the memory goal. It does not start again with the same goal, and resumes with a higher one. Its memory never
// exceeds the goal by more than a tenth.
func TestStateAboveTheGoal(t *testing.T) {
	tests := []struct{ flow, args string }{
		{"swells", "-interval 1h"},
		{"grows", "-interval 200ms -parallelism 2"},
		{"maps", "-interval 200ms"},
		{"grows", "-interval 200ms"},
		{"grows", "-batch 100ms"},
	}
	for _, tt := range tests[:long.Cases(1, 1, len(tests))] {
		t.Run(tt.flow+" "+tt.args, func(t *testing.T) { outgrow(t, tt.flow, tt.args) })
	}
}

// TestFastStateAboveTheGoal runs a flow whose state grows by a gigabyte per second. Its records are small while they
// are in flight.
func TestFastStateAboveTheGoal(t *testing.T) {
	c := child{Flow: "leaps", Args: "-memory 200MiB", Dir: t.TempDir()}
	var r report
	process.Start(t, c, 3*time.Minute).Wait(t, &r)
	if r.Code != cluster.ExitFailure || !strings.Contains(r.Stderr, "the keyed state takes") &&
		!strings.Contains(r.Stderr, "its keyed state takes") {
		t.Fatalf("exit code %d, want %d: %s", r.Code, cluster.ExitFailure, r.Stderr)
	}
	if strings.Contains(r.Stderr, "The step failed") {
		t.Errorf("the message says that the step failed: %s", r.Stderr)
	}
	t.Logf("highest resident memory %d MiB", r.Peak>>20)
	if r.Peak > 220<<20 {
		t.Errorf("resident memory: got %d MiB, the goal is 200 MiB", r.Peak>>20)
	}
}

// TestOtherMemoryAboveTheGoal runs a flow whose functions keep more memory than the goal allows.
func TestOtherMemoryAboveTheGoal(t *testing.T) {
	c := child{Flow: "hoards", Args: "-memory 200MiB", Dir: t.TempDir()}
	var r report
	process.Start(t, c, 3*time.Minute).Wait(t, &r)
	if want := "set a higher goal (-memory)"; r.Code != cluster.ExitFailure || !strings.Contains(r.Stderr, want) {
		t.Fatalf("exit code %d, want %d and %q: %s", r.Code, cluster.ExitFailure, want, r.Stderr)
	}
	t.Logf("highest resident memory %d MiB", r.Peak>>20)
	if r.Peak > 220<<20 {
		t.Errorf("resident memory: got %d MiB, the goal is 200 MiB", r.Peak>>20)
	}
}

// outgrow runs a flow three times: until its state reaches the goal, again with that goal, and with a higher one.
func outgrow(t *testing.T, flow, args string) {
	dir := t.TempDir()
	tests := []struct{ memory, want string }{
		{"150", "stopped because its keyed state takes"},
		{"150", "restore checkpoint"},
		{"320", "its state is saved: set a higher goal"},
	}
	for i, test := range tests {
		c := child{Flow: flow, Args: args + " -memory " + test.memory + "MiB", Dir: dir}
		var r report
		process.Start(t, c, 3*time.Minute).Wait(t, &r)

		resumed := strings.Contains(r.Stderr, "restoring checkpoint")
		if i == 1 && resumed { // a checkpoint from just before the limit still fits, and the run soon stops again
			test.want = tests[0].want
		}
		if r.Code != cluster.ExitFailure || !strings.Contains(r.Stderr, test.want) {
			t.Fatalf("run %d: exit code %d, want %d and %q: %s", i, r.Code, cluster.ExitFailure, test.want, r.Stderr)
		}
		if i != 1 && resumed != (i == 2) {
			t.Errorf("run %d: resumed is %v: %s", i, resumed, r.Stderr)
		}
		goal, _ := strconv.ParseInt(test.memory, 10, 64)
		t.Logf("run %d: highest resident memory %d MiB, goal %d MiB", i, r.Peak>>20, goal)
		if r.Peak > goal<<20*11/10 {
			t.Errorf("run %d: resident memory: got %d MiB, the goal is %d MiB", i, r.Peak>>20, goal)
		}
	}
}

// printed returns a size in bytes that a program has printed.
func printed(t *testing.T, what *regexp.Regexp, text string) int64 {
	t.Helper()
	m := what.FindStringSubmatch(text)
	if m == nil {
		t.Fatalf("%v is missing in: %s", what, text)
	}
	n, err := humanize.ParseBytes(m[1])
	if err != nil {
		t.Fatal(err)
	}
	return int64(n)
}
