//go:build linux

package judge

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
)

type order struct {
	ID, Customer int64
	Amount       float64
	Status       string
}

// BenchmarkChanges compares the CPU time of a flow that reads changes with that of a loop on pglogrepl, which decodes
// the same changes into the same struct. Run it with -benchtime 1x.
func BenchmarkChanges(b *testing.B) {
	const changes = 400_000
	for _, size := range []int{1000, 4} {
		b.Run(fmt.Sprint("transactions of ", size), func(b *testing.B) {
			db := pgtest.New(b, "CREATE TABLE orders (id int8 PRIMARY KEY, customer int8, amount float8, status text)",
				"CREATE PUBLICATION bare FOR TABLE orders", "SELECT pg_create_logical_replication_slot('bare_' || "+
					"current_database(), 'pgoutput')")
			dir := b.TempDir()
			readByFlow(b, db, dir, 0)
			db.Exec(fmt.Sprintf(`DO $$ BEGIN FOR t IN 0..%d LOOP
				INSERT INTO orders SELECT i, i %% 1000, i / 8.0, 'shipped'
				FROM generate_series(t * %d + 1, (t + 1) * %[2]d) i;
				COMMIT; END LOOP; END $$`, changes/size-1, size))

			bare := cpuTime(func() { readByLoop(b, db, changes) })
			flow := cpuTime(func() { readByFlow(b, db, dir, changes) })
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(bare)/changes, "bare-ns/change")
			b.ReportMetric(float64(flow)/changes, "flow-ns/change")
			b.ReportMetric(float64(flow)/float64(bare), "ratio")
		})
	}
}

func cpuTime(f func()) time.Duration {
	var before, after syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &before)
	f()
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &after)
	return time.Duration(after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano())
}

// readByFlow runs a flow up to the order with an ID or, for 0, to the end of its snapshot.
func readByFlow(b *testing.B, db pgtest.DB, dir string, last int64) {
	ctx, stop := context.WithCancel(b.Context())
	defer stop()
	flow := dataflow.Define("read", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		changes := postgres.ReadChanges[int64, order](postgres.Follow(g, "feed", postgres.Database{URL: db.Owner}),
			"orders", "orders")
		dataflowtest.Collect(dataflow.Filter(changes, "last", func(c postgres.Change[int64, order]) bool {
			if c.Row.ID == last {
				stop()
			}
			return false
		}), "out")
	})
	g, err := flow.Build(flow.Params())
	if err != nil {
		b.Fatal(err)
	}
	j, err := actors.New(g, actors.Config{Dir: dir, Parallelism: 1, CheckpointInterval: time.Second,
		Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		b.Fatal(err)
	}
	defer j.Close()
	go func() {
		for ; last == 0 && ctx.Err() == nil; <-time.After(50 * time.Millisecond) {
			if j.Stats().Gauges[stats.CounterKey{Step: "feed", Name: "consistent"}] == 1 {
				stop()
			}
		}
	}()
	if err := j.Run(ctx); err != nil {
		b.Fatal(err)
	}
}

func readByLoop(b *testing.B, db pgtest.DB, last int64) {
	ctx := context.Background()
	conn, err := pgconn.Connect(ctx, db.URL+"?replication=database")
	if err != nil {
		b.Fatal(err)
	}
	defer conn.Close(ctx)
	err = pglogrepl.StartReplication(ctx, conn, db.Value("SELECT 'bare_' || current_database()"), 0,
		pglogrepl.StartReplicationOptions{PluginArgs: []string{"proto_version '1'", "publication_names 'bare'"}})
	for o := (order{}); err == nil && o.ID != last; {
		var received pgproto3.BackendMessage
		received, err = conn.ReceiveMessage(ctx)
		data, ok := received.(*pgproto3.CopyData)
		if !ok || data.Data[0] != pglogrepl.XLogDataByteID {
			continue
		}
		x, _ := pglogrepl.ParseXLogData(data.Data[1:])
		m, _ := pglogrepl.Parse(x.WALData)
		if insert, ok := m.(*pglogrepl.InsertMessage); ok {
			c := insert.Tuple.Columns
			o.ID, _ = strconv.ParseInt(string(c[0].Data), 10, 64)
			o.Customer, _ = strconv.ParseInt(string(c[1].Data), 10, 64)
			o.Amount, _ = strconv.ParseFloat(string(c[2].Data), 64)
			o.Status = string(c[3].Data)
		}
	}
	if err != nil {
		b.Fatal(err)
	}
}
