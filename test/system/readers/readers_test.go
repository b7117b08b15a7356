//go:build system

package readers

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/cluster/command"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func counts(records []record) map[int]int {
	n := map[int]int{}
	for _, r := range records {
		n[r.Split]++
	}
	return n
}

// copyTo reads a service into one writer, which commits all splits at once.
func copyTo(out *dataflowtest.Collected[record], s *service) func(*dataflow.Graph) {
	return func(g *dataflow.Graph) {
		dataflow.Write(dataflow.Read(g, "in", s), "out", out.Sink(), dataflow.Parallelism(1))
	}
}

// Each reader is told the end of what it has contributed to the output, and the output has only whole units, however
// the reading ends.
func TestUnitsAndAcknowledgements(t *testing.T) {
	for _, end := range []string{"stop", "drain", "input", "moves", "micro-batches"} {
		t.Run(end, func(t *testing.T) {
			t.Parallel()
			virtual.TestOrLive(t, func(t *testing.T) { testUnits(t, end) })
		})
	}
}

func testUnits(t *testing.T, end string) {
	s, out := &service{splits: 4, unit: 37, limit: time.Hour}, dataflowtest.NewCollected[record]()
	cfg := actors.Config{Dir: t.TempDir(), Parallelism: 2}
	switch end {
	case "input":
		s.end = 20 * s.unit
	case "moves":
		cfg.Hosts, cfg.Fabric = 2, fabric.Connect
	case "micro-batches":
		cfg.MicroBatch = &actors.MicroBatch{
			Interval: 20 * time.Millisecond, Every: 1, Policy: func() governor.BatchPolicy {
				return governor.FixedBatch(50)
			},
		}
	}
	j := start(t, cfg, copyTo(out, s))
	awaitMore := func() {
		before := len(out.Values())
		await(t, "output", func() bool {
			records := out.Values()
			for split, n := range counts(records) {
				if n%s.unit != 0 {
					t.Fatalf("the output has %d records of split %d, whose units have %d", n, split, s.unit)
				}
			}
			return len(records) > before+10*s.unit
		})
	}
	awaitMore()
	switch end {
	case "drain":
		j.Drain()
		<-j.done
	case "input":
		<-j.done
	case "moves":
		for _, n := range []int{4, 1, 3} {
			if _, err := j.Rescale(t.Context(), n); err != nil {
				t.Fatal(err)
			}
			awaitMore()
		}
	}
	j.stop()

	told := map[int]int{}
	for _, r := range s.readers {
		if r.fault != nil || !r.isClosed {
			t.Errorf("a reader of split %d: %v; closed: %v", r.split, r.fault, r.isClosed)
		}
		told[r.split] += max(r.acknowledged, r.first) - r.first
	}
	for split, n := range counts(out.Values()) {
		if told[split] != n || n%s.unit != 0 {
			t.Errorf("split %d: %d records in the output, and its readers were told of %d", split, n, told[split])
		}
	}
	if end == "moves" && len(s.readers) <= s.splits {
		t.Error("no split has moved")
	}
}

func TestUnitIsDividedAfterItsLimit(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		s := &service{splits: 1, unit: 10, stall: 15, limit: 300 * time.Millisecond}
		out := dataflowtest.NewCollected[record]()
		j := start(t, actors.Config{Dir: t.TempDir()}, copyTo(out, s))
		await(t, "output", func() bool { return len(out.Values()) == 15 })
		await(t, "count", func() bool { return j.Stats().Counters[stats.CounterKey{Step: "in", Name: "divided"}] > 0 })
	})
}

func TestQuietSplitClosesWindows(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		s, at := &service{splits: 2, unit: 1, stall: 3, hasClock: true}, time.Now()
		out := dataflowtest.NewCollected[int64]()
		start(t, actors.Config{Dir: t.TempDir()}, func(g *dataflow.Graph) {
			in := dataflow.Read(g, "in", s, dataflow.EventTime(func(record) time.Time { return at }, 0))
			all := dataflow.KeyBy(in, "all", func(record) int { return 0 })
			panes := dataflow.Aggregate(dataflow.Window(all, window.Tumbling(time.Second)), "count",
				agg.Count[record]())
			n := dataflow.Map(panes, "n", func(p window.Pane[int, int64]) int64 { return p.Value })
			dataflow.Write(n, "out", out.Sink())
		})
		await(t, "window", func() bool { return len(out.Values()) > 0 })
	})
}

func TestKit(t *testing.T) {
	dataflowtest.TestSource(t, func() dataflow.Source[record] {
		return &service{splits: 1, unit: 4, end: 12, limit: time.Second}
	})
}

func TestTemporaryStateIsReleased(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		s, out := &service{splits: 1, unit: 1}, dataflowtest.NewCollected[record]()
		j := start(t, actors.Config{}, copyTo(out, s))
		await(t, "output", func() bool { return len(out.Values()) > 0 })
		j.stop()
		if len(s.forgotten) != 1 {
			t.Errorf("Forget was called for %q", s.forgotten)
		}
	})
}

// stopped returns the state directory of a flow that has read some records.
func stopped(t *testing.T, s *service) string {
	dir, out := t.TempDir(), dataflowtest.NewCollected[record]()
	j := start(t, actors.Config{Dir: dir}, copyTo(out, s))
	await(t, "output", func() bool { return len(out.Values()) > 0 })
	j.stop()
	if len(s.forgotten) > 0 {
		t.Fatal("a stop has called Forget")
	}
	return dir
}

func execute(build func(*dataflow.Graph), args ...string) (output string, code int) {
	var out bytes.Buffer
	code = command.Run(context.Background(), command.Options{
		Args: append([]string{"test"}, args...), Flows: []*dataflow.Flow{define(build)}, Stdout: &out, Stderr: &out,
		Env: func(string) string { return "" },
	})
	return out.String(), code
}

func TestForgetCommand(t *testing.T) {
	s := &service{splits: 1, unit: 1}
	dir, flow := stopped(t, s), copyTo(dataflowtest.NewCollected[record](), s)
	hasState := func() bool {
		f := define(flow)
		g, _ := f.Build(f.Params())
		r, err := actors.Resume(g, actors.Config{Dir: dir})
		return err != nil || r.Manifest != nil
	}

	s.failure = errors.New("the service is away")
	if out, code := execute(flow, "forget", "-state", dir); code != 1 || !strings.Contains(out,
		"is away") || !hasState() {
		t.Errorf("while the service is away: exit code %d, state kept: %v: %s", code, hasState(), out)
	}
	s.failure, s.forgotten = nil, nil
	owner, _ := snapshot.Owner(dir)
	if out, code := execute(flow, "forget", "-yes", "-state", dir); code != 0 || hasState() {
		t.Errorf("exit code %d, state kept: %v: %s", code, hasState(), out)
	}
	if len(s.forgotten) != 1 || s.forgotten[0] != owner.ID {
		t.Errorf("Forget was called for %q, want %q", s.forgotten, owner.ID)
	}
	if next, err := snapshot.Owner(dir); err != nil || next == owner {
		t.Errorf("the directory has the identity %v, want a new one: %v", next, err)
	}
}

func TestDroppedStepNamesWhatIsKept(t *testing.T) {
	dir := stopped(t, &service{splits: 2, unit: 1})
	other := func(g *dataflow.Graph) {
		dataflowtest.Collect(dataflow.Read(g, "other", &service{splits: 1, unit: 1, end: 1}), "other-out")
	}
	for _, args := range [][]string{{"plan"}, {"run", "-drop-state"}} {
		if out, _ := execute(other, append(args, "-state", dir)...); !strings.Contains(out, "the queue q1") {
			t.Errorf("%v does not name the queue: %s", args, out)
		}
	}
}
