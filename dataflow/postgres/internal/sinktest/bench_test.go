//go:build linux

package sinktest

import (
	"crypto/rand"
	"fmt"
	"runtime"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
)

type order struct {
	ID, Customer int64
	Amount       float64
	Note         string
	Placed       time.Time
}

func orderOf(i int64) order {
	const notes = "leave it with the neighbor if nobody is at home, please"
	return order{i, i % 10_000, float64(i%100_000) / 100, notes[:20+i%30], time.UnixMicro(1.7e15 + i*1001)}
}

// load is the number of rows that a benchmark writes in a round.
const load = 1_000_000

// BenchmarkCopy compares the CPU time of this process for a row: in a loop around CopyFrom of pgx, in the sink, and in
// a whole flow, which also generates batches and stores checkpoints. The three take turns:
//
//	go test -run - -bench Copy -benchtime 5x
func BenchmarkCopy(b *testing.B) {
	db := pgtest.New(b, `CREATE UNLOGGED TABLE orders (id bigint, customer bigint, amount float8, note text,
		placed timestamptz)`)
	figures := map[string][]float64{}
	measure := func(name string, write func(testing.TB, pgtest.DB)) float64 {
		db.Exec("TRUNCATE orders")
		runtime.GC()
		var before, after syscall.Rusage
		must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &before))
		write(b, db)
		must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &after))
		wantRows(b, db, "SELECT count(*) FROM orders", fmt.Sprint(load))
		ns := float64(after.Utime.Nano()+after.Stime.Nano()-before.Utime.Nano()-before.Stime.Nano()) / load
		figures[name] = append(figures[name], ns)
		return ns
	}
	for b.Loop() {
		loop := measure("ns-loop/row", copyInLoop)
		sink, flow := measure("ns-sink/row", copyInSink), measure("ns-flow/row", copyInFlow)
		figures["sink/loop"] = append(figures["sink/loop"], sink/loop)
		figures["flow/loop"] = append(figures["flow/loop"], flow/loop)
	}
	for name, values := range figures {
		slices.Sort(values)
		b.ReportMetric(values[len(values)/2], name)
		b.Logf("%s: %.2f to %.2f", name, values[0], values[len(values)-1])
	}
}

func copyInLoop(t testing.TB, db pgtest.DB) {
	values := make([]any, 5)
	_, err := db.Connect().CopyFrom(t.Context(), pgx.Identifier{"orders"},
		[]string{"id", "customer", "amount", "note", "placed"}, pgx.CopyFromSlice(load, func(i int) ([]any, error) {
			o := orderOf(int64(i))
			values[0], values[1], values[2], values[3], values[4] = o.ID, o.Customer, o.Amount, o.Note, o.Placed
			return values, nil
		}))
	must(t, err)
}

// copyInSink commits whenever the writer asks for a checkpoint.
func copyInSink(t testing.TB, db pgtest.DB) {
	ctx := t.Context()
	sink := dataflowtest.SinkOf(t, func(s dataflow.Stream[order]) { postgres.Write(s, "out", target(db, "orders")) })
	starter, _ := operator.As[operator.Starter](sink)
	committer, _ := operator.As[operator.GroupCommitter](sink)
	state := rand.Text()
	must(t, starter.Start(ctx, operator.Site{State: state}))
	w, err := sink.Open(ctx, operator.Place{State: state, Parallelism: 1})
	must(t, err)

	pool := operator.NewPool[order]()
	for i := int64(0); i < load; {
		batch := pool.Get()
		for ; i < load && !batch.Full(); i++ {
			batch.Append(orderOf(i), operator.MinTimestamp)
		}
		must(t, w.Write(ctx, batch))
		batch.Release()
		if i == load || w.(operator.Filler).Filled() {
			prepared, err := w.Prepare(uint64(i))
			must(t, err)
			token, err := prepared.Persist(ctx)
			must(t, err)
			must(t, committer.CommitAll(ctx, uint64(i), []operator.Output{{Sink: committer, Tokens: [][]byte{token}}}))
		}
	}
}

func copyInFlow(t testing.TB, db pgtest.DB) {
	must(t, start(t, actors.Config{CheckpointInterval: time.Second}, func(g *dataflow.Graph) {
		postgres.Write(gen.Records(g, "in", load, orderOf), "out", target(db, "orders"))
	}).wait())
}
