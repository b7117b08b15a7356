//go:build system

package sources

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A tally counts the rows of a key, and gives each event their number as its ID.
type tally struct{ rows dataflow.Value[int] }

func (p *tally) ProcessLeft(c *dataflow.Context[string, event], e event) (err error) {
	e.ID, err = p.rows.Get(c)
	c.Emit(e)
	return err
}

func (p *tally) ProcessRight(c *dataflow.Context[string, event], _ int64) error {
	n, err := p.rows.Get(c)
	if err != nil {
		return err
	}
	return p.rows.Set(c, n+1)
}

const tableKeys = 20

// countRows joins events with a table whose rows are dealt to the keys in turn.
func countRows(in dataflow.Stream[event], rows dataflow.Stream[int64]) dataflow.Stream[event] {
	byRow := dataflow.KeyBy(rows, "row-key", func(i int64) string { return "k" + strconv.Itoa(int(i%tableKeys)) })
	return dataflow.Connect(byKey(in, "in-key"), "join", byRow,
		func() *tally { return &tally{dataflow.NewValue[int]("rows")} }, dataflow.AnyOrder())
}

// withRows returns the lines of events that have seen all rows.
func withRows(all []event, rows int) (want []string) {
	for _, e := range all {
		want = append(want, fmt.Sprint(event{rows / tableKeys, e.Key, e.At}))
	}
	return want
}

// The table takes a second to load, so kills and moves come while it loads, and afterwards.
func TestNoRecordSeesTableBeforeItIsWhole(t *testing.T) {
	modes := []func(*actors.Config){
		nil,
		func(c *actors.Config) { c.CheckpointInterval = -1 },
		func(c *actors.Config) { c.Hosts, c.Fabric = 2, fabric.Connect },
		func(c *actors.Config) {
			c.MicroBatch = &actors.MicroBatch{Interval: 20 * time.Millisecond, Every: 4,
				Policy: func() governor.BatchPolicy { return governor.FixedBatch(100_000) }}
		},
	}
	eachDisturbance(t, long.Cases(4, 4, 64), func(t *testing.T, d disturbance) {
		rows := 4000
		if d.seed == 0 {
			rows = long.Cases(rows, rows, 1_000_000)
		}
		d.configure = modes[(d.seed+d.seed/4)%4]
		all, out, counts := events(rand.New(rand.NewPCG(d.seed, 1)), 400, tableKeys, 2), newLines(), newLines()
		late := d.runThrough(t, func(g *dataflow.Graph) {
			opts := []dataflow.ReadOption[int64]{
				dataflow.Preload[int64](), gen.Rate[int64](float64(rows)), gen.Splits[int64](4),
			}
			if d.seed%3 == 0 { // its times are far beyond the drift of the events
				opts = append(opts, dataflow.EventTime(func(i int64) time.Time { return time.Unix(i*1000, 0) }, 0))
			}
			in := paced(g, "in", all, pace{3, 300 * time.Millisecond}, dataflow.EventTime(timeOf, 2*time.Second))
			joined := countRows(in, gen.Sequence(g, "table", int64(rows), opts...))
			write(joined, "out", out)
			write(countWindows(joined, "count"), "counts", counts)
		})
		out.want(t, withRows(all, rows))
		counts.want(t, windowCounts(all))
		if len(late) > 0 {
			t.Errorf("late records at %v", late)
		}
	})
}

// A journal is a source that grows. Its one split has the numbers below end, and is read at one a millisecond.
type journal struct {
	end       atomic.Int64
	catchesUp bool
}

func (j *journal) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: "journal"}}, nil
}

func (j *journal) Grows() bool      { return true }
func (j *journal) Replayable() bool { return true }
func (j *journal) CatchesUp() bool  { return j.catchesUp }

func (j *journal) Open(_ context.Context, _ operator.Split, offset []byte) (dataflow.Reader[int64], error) {
	next, _ := strconv.ParseInt(string(offset), 10, 64)
	return &journalReader{j, next, j.end.Load()}, nil
}

type journalReader struct {
	*journal
	next, firstEnd int64
}

func (r *journalReader) Read(ctx context.Context, in *operator.Intake[int64]) error {
	if in.Loading() && r.next >= r.firstEnd {
		in.CatchUp()
		return nil
	}
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Millisecond):
		}
		if r.next < r.end.Load() {
			in.Append(r.next, operator.MinTimestamp)
			r.next++
			return nil
		}
	}
}

func (r *journalReader) Offset() []byte { return strconv.AppendInt(nil, r.next, 10) }
func (r *journalReader) Close() error   { return nil }

// The table has no event times and never ends, but windows close. A restart does not wait for new rows,
// also if the step has another name by then.
func TestPreloadOfSourceThatGrows(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		table, out, counts := &journal{catchesUp: true}, newLines(), newLines()
		cfg := actors.Config{Dir: t.TempDir(), Parallelism: 2, CheckpointInterval: 100 * time.Millisecond}
		flow := func(name string, opts ...dataflow.ReadOption[int64]) func(g *dataflow.Graph) {
			return func(g *dataflow.Graph) {
				in := gen.Records(g, "in", -1, func(i int64) event { return event{Key: "k19", At: 1000 + int(i)} },
					gen.Rate[event](100), gen.Splits[event](2), dataflow.EventTime(timeOf, 0))
				joined := countRows(in, dataflow.Read(g, name, table, append(opts, dataflow.Preload[int64]())...))
				write(dataflow.Map(joined, "rows", func(e event) int { return e.ID }), "out", out)
				write(countWindows(joined, "count"), "counts", counts)
			}
		}

		table.end.Store(400)
		r := start(t, cfg, flow("table"))
		r.endsWithin(300 * time.Millisecond)
		if _, err := r.Rescale(t.Context(), 1); err != nil {
			t.Error(err)
		}
		r.endsWithin(time.Second)
		r.kill()
		first := out.Values()
		if len(first) < 50 || strings.Count(strings.Join(first, " "), "20") != len(first) || len(counts.Values()) < 20 {
			t.Fatalf("the events have seen %v rows, and %d windows have closed", first, len(counts.Values()))
		}

		table.end.Store(1_000_000)
		r = start(t, cfg, flow("renamed", dataflow.ReadAlias[int64]("table")))
		r.endsWithin(time.Second)
		r.kill()
		if all := out.Values(); len(all) < len(first)+50 || all[len(all)-1] == "20" {
			t.Errorf("after the restart, the events have seen %v rows", all[len(first):])
		}
	})
}

// One file is empty, and another one ends in the middle of a line.
func TestPreloadOfFollowedFiles(t *testing.T) {
	const rows = 60_000
	dir, texts := t.TempDir(), make([][]byte, 3)
	for i := range rows {
		texts[i%2] = fmt.Appendln(texts[i%2], i)
	}
	texts[0] = append(texts[0], '1')
	for i, text := range texts {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(i, ".json")), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	all, seen := events(rand.New(rand.NewPCG(1, 1)), 100, tableKeys, 0), make(chan string, 100)
	r := start(t, actors.Config{Parallelism: 2, CheckpointInterval: time.Hour}, func(g *dataflow.Graph) {
		table := file.ReadJSON(g, "table", dir, file.Follow[int64](), dataflow.Preload[int64]())
		joined := countRows(dataflowtest.FromSlice(g, "in", all), table)
		see := func(e event) bool { seen <- fmt.Sprint(e); return false }
		write(dataflow.Filter(joined, "see", see), "out", newLines())
	})
	defer r.kill()
	var got []string
	for range all {
		select {
		case line := <-seen:
			got = append(got, line)
		case <-r.done:
			t.Fatal(r.err)
		}
	}
	wantSame(t, got, withRows(all, rows))
}

func TestMistakesWithPreload(t *testing.T) {
	wantRefused(t, "does not say when it has caught up", func(g *dataflow.Graph) {
		dataflow.Read(g, "table", &journal{}, dataflow.Preload[int64]())
	})
	wantRefused(t, `the records of source "table"`, func(g *dataflow.Graph) {
		table := dataflowtest.FromSlice(g, "table", nil, dataflow.Preload[event]())
		in := dataflowtest.FromSlice(g, "in", nil, dataflow.EventTime(timeOf, 0))
		countWindows(dataflow.Union(in, "both", table), "n")
	})
}
