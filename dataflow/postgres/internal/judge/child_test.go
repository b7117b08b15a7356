//go:build linux

package judge

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/test/kit/process"
)

func TestMain(m *testing.M) { os.Exit(process.Main(m, runChild)) }

// A spec describes a child. It stops at SIGTERM, and moves its tasks at SIGUSR1.
type spec struct {
	URL, Dir string
	IsSlow   bool // so that kills meet the snapshot
	Commits  bool // between checkpoints
	Bills    bool // the flow is bill, with its checkpoints in the database
	Last     int  // if not 0, the child copies only this row of the table large
}

type report struct {
	Err             string
	Restarts        int
	Resident, Bound int64 // bytes
}

type (
	account struct{ Bid, Abalance int }
	teller  struct{ Bid, Tbalance int }
	branch  struct{ Bbalance int }
	payment struct {
		Tid, Bid, Aid, Delta int
		Mtime                time.Time
	}
	largeRow struct {
		ID   int
		Name string
	}
)

// copyBench copies the tables of pgbench to the schema copy.
func copyBench(g *dataflow.Graph, s spec) {
	db := postgres.Database{URL: s.URL}
	to := func(table string) postgres.Target { return postgres.Target{Database: db, Table: "copy." + table} }
	feed := postgres.Follow(g, "bench", db, postgres.MaxTransactionWait(time.Hour))

	var calls atomic.Int64
	accounts := dataflow.MapRows(postgres.ReadTable[int, account](feed, "accounts", "pgbench_accounts"), "pace",
		func(_ int, a account) (account, bool) {
			if s.IsSlow && calls.Add(1)%10 == 0 {
				<-time.After(time.Millisecond)
			}
			return a, true
		})
	postgres.WriteTable(accounts, "accounts-out", to("accounts"))
	postgres.WriteTable(postgres.ReadTable[int, teller](feed, "tellers", "pgbench_tellers"), "tellers-out",
		to("tellers"))
	postgres.WriteTable(postgres.ReadTable[int, branch](feed, "branches", "pgbench_branches"), "branches-out",
		to("branches"))
	history := postgres.ReadChanges[struct{}, payment](feed, "history", "pgbench_history", postgres.NoSnapshot())
	postgres.Write(dataflow.Map(history, "payment", func(c postgres.Change[struct{}, payment]) payment {
		return c.Row
	}),
		"history-out", to("history"))
}

func copyLast(g *dataflow.Graph, s spec) {
	db := postgres.Database{URL: s.URL}
	changes := postgres.ReadChanges[int, largeRow](postgres.Follow(g, "feed", db), "large", "large")
	last := dataflow.FilterMap(changes, "last", func(c postgres.Change[int, largeRow]) (largeRow, bool) {
		return c.Row, c.Key == s.Last
	})
	postgres.Write(last, "out", postgres.Target{Database: db, Table: "last"})
}

func runChild(s spec) (r report, ok bool) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	moves := make(chan os.Signal, 1)
	signal.Notify(moves, syscall.SIGUSR1)

	build, cfg := copyLast, actors.Config{
		Dir: s.Dir, Parallelism: 2, CheckpointInterval: 200 * time.Millisecond, StopTimeout: 5 * time.Minute,
		Logger: slog.New(slog.NewTextHandler(os.Stderr, nil)),
	}
	if s.Bills {
		build, cfg.Bucket = bill, bucketAt(s.URL)
	} else if s.Last == 0 {
		build, cfg.Hosts, cfg.Fabric = copyBench, 2, fabric.Connect
	}
	if s.Commits {
		cfg.CheckpointInterval, cfg.CommitGap = 500*time.Millisecond, 10*time.Millisecond
	}
	g, err := dataflow.Define("copy", dataflow.ExactlyOnce, build).Build(&s)
	if err != nil {
		return report{Err: err.Error()}, false
	}
	j, err := actors.New(g, cfg)
	if err != nil {
		return report{Err: err.Error()}, false
	}
	go func() {
		for range moves {
			fmt.Fprintln(os.Stderr, "moved:", move(ctx, j))
		}
	}()
	if s.Commits {
		go reportLogging(j)
	}

	if err := errors.Join(j.Run(ctx), j.Close()); err != nil {
		fmt.Fprintln(os.Stderr, "ended:", err)
		return report{Err: err.Error()}, false
	}
	stats := j.Stats()
	status, _ := os.ReadFile("/proc/self/status")
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	fmt.Sscan(peak, &r.Resident)
	return report{Restarts: stats.Restarts(), Resident: r.Resident << 10, Bound: j.Bound().Total}, true
}

// logging is printed by a child that has committed between checkpoints.
const logging = "committed between checkpoints"

func reportLogging(j *actors.Job) {
	for range time.Tick(20 * time.Millisecond) {
		// The barrier of each checkpoint but the first may count as a commit, too.
		if s := j.Stats(); s.Commits.Completed > int64(s.Checkpoints.Completed) {
			fmt.Fprintln(os.Stderr, logging)
			return
		}
	}
}

// move puts the source on the other host, and changes the number of tasks.
func move(ctx context.Context, j *actors.Job) error {
	err := j.Move(ctx, actors.Change{Owners: func(p *plan.Plan, a *plan.Assignment) error {
		source := a.Vertices[0].Tasks[0]
		a.Replace(p, source.ID, 1-source.Host)
		return nil
	}})
	if err == nil {
		_, err = j.Rescale(ctx, 5-j.Parallelism())
	}
	return err
}
