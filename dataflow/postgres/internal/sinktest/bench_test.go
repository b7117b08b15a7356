//go:build linux

package sinktest

import (
	"runtime"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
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

// BenchmarkCopy compares the CPU time of this process for a row in a whole flow with that in a loop around CopyFrom of
// pgx. The two take turns:
//
//	go test -run - -bench Copy -benchtime 5x
func BenchmarkCopy(b *testing.B) {
	const n = 2_000_000
	db := pgtest.New(b, `CREATE UNLOGGED TABLE orders (id bigint, customer bigint, amount float8, note text,
		placed timestamptz)`)
	conn := db.Connect()
	cpu := func(f func()) float64 {
		db.Exec("TRUNCATE orders")
		runtime.GC()
		var before, after syscall.Rusage
		must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &before))
		f()
		must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &after))
		return float64(after.Utime.Nano()+after.Stime.Nano()-before.Utime.Nano()-before.Stime.Nano()) / n
	}

	var loops, flows, ratios []float64
	for b.Loop() {
		loop := cpu(func() {
			values := make([]any, 5)
			_, err := conn.CopyFrom(b.Context(), pgx.Identifier{"orders"},
				[]string{"id", "customer", "amount", "note", "placed"}, pgx.CopyFromSlice(n, func(i int) ([]any, error) {
					o := orderOf(int64(i))
					values[0], values[1], values[2], values[3], values[4] = o.ID, o.Customer, o.Amount, o.Note, o.Placed
					return values, nil
				}))
			must(b, err)
		})
		flow := cpu(func() {
			must(b, start(b, actors.Config{CheckpointInterval: time.Second}, func(g *dataflow.Graph) {
				postgres.Write(gen.Records(g, "in", n, orderOf), "out", target(db, "orders"))
			}).wait())
		})
		wantRows(b, db, "SELECT count(*) FROM orders", "2000000")
		loops, flows, ratios = append(loops, loop), append(flows, flow), append(ratios, flow/loop)
	}
	for name, values := range map[string][]float64{"ns-loop/row": loops, "ns-flow/row": flows, "flow/loop": ratios} {
		slices.Sort(values)
		b.ReportMetric(values[len(values)/2], name)
	}
	b.Logf("flow/loop: %.2f to %.2f", ratios[0], ratios[len(ratios)-1])
}
