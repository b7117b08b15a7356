// Command logged has a flow that commits between checkpoints. It sets and deletes state, and keeps files open.
package main

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"

	"released/again"
)

type Params struct {
	Rate      float64 `help:"records a second; 0 is as fast as they go"`
	Committed string  `help:"a file with the number of records that must not be read again"`
	Out       string  `default:"out/logged"`
}

// A key rests for so many records that a lost change of its state is not overwritten before it shows.
const records, keys = 1000, 250

func deletes(i int64) bool { return i%3 == 0 }

// due is the time of a record's timer, after the end of the input.
func due(i int64) time.Time { return time.Unix(records+i, 0) }

// A keeper emits the state that each record finds.
type keeper struct {
	sum    dataflow.Value[int64]
	list   dataflow.List[int64]
	sorted dataflow.SortedMap[int64, int64]
}

func newKeeper() *keeper {
	return &keeper{
		dataflow.NewValue[int64]("sum"), dataflow.NewList[int64]("list"), dataflow.NewSortedMap[int64, int64]("sorted"),
	}
}

func (k *keeper) Process(c *dataflow.Context[int64, string], i int64) error {
	sum, err := k.sum.Get(c)
	var list, sorted []int64
	for _, v := range k.list.All(c) {
		list = append(list, v)
	}
	for _, v := range k.sorted.All(c) {
		sorted = append(sorted, v)
	}
	c.Emit(fmt.Sprint(i, sum, list, sorted))
	if deletes(i) {
		c.DeleteTimer(due(i - keys))
		return errors.Join(err, k.sum.Clear(c), k.list.Clear(c), k.sorted.Delete(c, i-keys))
	}
	c.SetTimer(due(i))
	return errors.Join(err, k.sum.Set(c, sum+i), k.list.Append(c, i), k.sorted.Put(c, i, i))
}

func (k *keeper) OnTimer(c *dataflow.Context[int64, string], at time.Time) error {
	c.Emit(fmt.Sprint("timer ", at.Unix()-records))
	return nil
}

var Logged = dataflow.Define("logged", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
	opts := []dataflow.ReadOption[int64]{
		gen.Splits[int64](1), dataflow.EventTime(func(i int64) time.Time { return time.Unix(i, 0) }, 0),
	}
	if p.Rate > 0 {
		opts = append(opts, gen.Rate[int64](p.Rate))
	}
	// A flow that ignores its log and goes back to its checkpoint would write the same files.
	text, _ := os.ReadFile(p.Committed)
	committed, _ := strconv.ParseInt(string(text), 10, 64)
	numbers := gen.Records(g, "numbers", records, again.Checked(func(i int64) int64 {
		if i < committed {
			panic("the flow reads a committed record again")
		}
		return i
	}), opts...)

	byKey := dataflow.KeyBy(numbers, "by-key", func(i int64) int64 { return i % keys })
	found := dataflow.Process(byKey, "keep", newKeeper)
	file.WriteLines(found, "plain", p.Out+"plain")
	file.WriteLines(found, "rolled", p.Out+"rolled", file.Roll(1500, time.Hour))

	dataflow.Serve(dataflow.Upsert(byKey, "upsert", func(i int64) (int64, bool) { return i, !deletes(i) }), "latest")
	all := dataflow.KeyBy(numbers, "as-one", func(int64) string { return "all" })
	dataflow.Serve(dataflow.Fold(all, "count", agg.Count[int64]()), "records")
})

func main() { cluster.Main(Logged) }
