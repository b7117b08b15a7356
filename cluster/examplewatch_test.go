package cluster_test

import (
	"context"
	"fmt"
	"os"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
)

// lengths serves the lengths of three words.
var lengths = dataflow.Define("lengths", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
	words := gen.Records(g, "words", -1, func(i int64) string { return []string{"one", "two", "three"}[i%3] },
		gen.Rate[string](100))
	byWord := dataflow.KeyBy(words, "by-word", func(s string) string { return s })
	rows := dataflow.Upsert(byWord, "rows", func(s string) (int, bool) { return len(s), true })
	dataflow.Serve(rows, "length", dataflow.Listable())
})

// withLengths runs that flow for as long as f runs.
func withLengths(f func(context.Context, *cluster.Job)) {
	dir, err := os.MkdirTemp("", "lengths-")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer os.RemoveAll(dir)
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	job, err := cluster.Start(ctx, lengths, nil, cluster.Config{State: dir})
	if err == nil {
		f(ctx, job)
		stop()
		err = job.Wait()
	}
	if err != nil {
		fmt.Println(err)
	}
}

func ExampleJob_Watch() {
	withLengths(func(ctx context.Context, job *cluster.Job) {
		rows := map[string]int{}
		for update, err := range job.Watch[string, int](ctx, "length") {
			if err != nil {
				fmt.Println(err)
				return
			}
			if update.Start {
				clear(rows)
			}
			for _, c := range update.Changes {
				if c.Deleted {
					delete(rows, c.Key)
				} else {
					rows[c.Key] = c.Row
				}
			}
			if update.Commit != 0 && len(rows) == 3 {
				fmt.Println(rows)
				return
			}
		}
	})
	// Output: map[one:3 three:5 two:3]
}

func ExampleJob_WatchKey() {
	withLengths(func(ctx context.Context, job *cluster.Job) {
		for update, err := range job.WatchKey[string, int](ctx, "length", "three") {
			if err != nil || len(update.Changes) > 0 {
				fmt.Println(update.Changes, err)
				return
			}
		}
	})
	// Output: [{three 5 false}] <nil>
}
