//go:build linux

package queues

import (
	"context"
	"encoding/binary"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/large"
	"github.com/flyball-stream/flyball/test/kit/process"
)

// A child is a flow in a process of its own. SIGTERM stops it.
type child struct {
	Place   place
	Reading reading
	Dir     string // for its trace and its output
	Args    []string

	// A child with a backlog runs the flow drain, and otherwise the flow count.
	Backlog int64
	Pause   time.Duration // for each message of the backlog
}

// A report is what a child prints at its end.
type report struct {
	Code int
	Peak int64 // highest resident memory in bytes
}

func TestMain(m *testing.M) { os.Exit(process.Main(m, runChild)) }

func runChild(c child) (report, bool) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	flow := c.count()
	if c.Backlog > 0 {
		flow = c.drain()
	}
	code := cluster.Run(ctx, cluster.Options{
		Flows: []*dataflow.Flow{flow}, Args: append([]string{"child"}, c.Args...),
		Env: func(string) string { return "" }, Stdout: io.Discard,
	})
	return report{code, large.Peak(os.Getpid())}, true
}

// Events are dealt to the keys in turn, and a window has windowEvents of them.
const keys, windowEvents = 7, 60

// A result says that an event was the nth of its key, from 0.
type result struct{ N, Nth int64 }

// A tally is the content of a window. Its mask has a bit for each event.
type tally struct {
	Count int64
	Mask  uint64
}

// count numbers the events of each key, for the broker and for files, and writes the windows to files.
func (c child) count() *dataflow.Flow {
	guarantee := dataflow.AtLeastOnce
	if c.isExact() {
		guarantee = dataflow.ExactlyOnce
	}
	return dataflow.Define("count", guarantee, func(g *dataflow.Graph, _ struct{}) {
		numbers := c.trace(g, c.Place.read(g, c.Reading))
		byKey := dataflow.KeyBy(numbers, "by-key", func(n int64) int64 { return n % keys })
		results := dataflow.Process(byKey, "number", func() *numberer { return &numberer{dataflow.NewValue[int64]("n")} })
		file.WriteJSON(results, "results", filepath.Join(c.Dir, "results"))
		queue.WriteJSON(results, "out", c.Place.row().target(c.Place), queue.ConsumersDeduplicate())

		tallies := agg.Aggregate[int64, tally, tally]{
			Name:   "tally",
			Add:    func(a tally, n int64) tally { return tally{a.Count + 1, a.Mask | 1<<(n%windowEvents)} },
			Merge:  func(a, b tally) tally { return tally{a.Count + b.Count, a.Mask | b.Mask} },
			Result: func(a tally) tally { return a },
		}
		windows := dataflow.Window(byKey, window.Tumbling(windowEvents*time.Millisecond))
		file.WriteJSON(dataflow.Aggregate(windows, "tally", tallies), "windows", filepath.Join(c.Dir, "windows"))
	})
}

func (c child) isExact() bool { return c.Reading.Deduplicates || c.Place.row().queue == nil }

type numberer struct{ count dataflow.Value[int64] }

func (p *numberer) Process(c *dataflow.Context[int64, result], n int64) error {
	nth, _, err := p.count.Lookup(c)
	if err != nil {
		return err
	}
	c.Emit(result{n, nth})
	return p.count.Set(c, nth+1)
}

// trace appends the number of each event to a file at once, so that the test sees what is in flight.
func (c child) trace(g *dataflow.Graph, in dataflow.Stream[received]) dataflow.Stream[int64] {
	f, err := os.OpenFile(filepath.Join(c.Dir, "trace"), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		g.Fail("trace", err)
	}
	return dataflow.Map(in, "trace", func(m received) int64 {
		if _, err := f.Write(binary.LittleEndian.AppendUint64(nil, uint64(m.Body.N))); err != nil {
			panic(err)
		}
		return m.Body.N
	})
}

// drain passes whole messages to a slow step in another task, and every hundredth on to the trace and the broker.
func (c child) drain() *dataflow.Flow {
	return dataflow.Define("suite", dataflow.AtLeastOnce, func(g *dataflow.Graph, _ struct{}) {
		slow := dataflow.Filter(dataflow.Rebalance(c.Place.read(g, c.Reading)), "slow", func(m received) bool {
			time.Sleep(c.Pause)
			return m.Body.N%100 == 0
		})
		c.trace(g, slow)
		queue.WriteJSON(slow, "out", c.Place.row().target(c.Place))
	})
}
