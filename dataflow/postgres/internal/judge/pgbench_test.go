//go:build linux

package judge

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
	"github.com/flyball-stream/flyball/test/kit/process"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

var (
	faults    = flag.Int("faults", 0, "random faults of TestPgbench, besides one of each kind")
	seed      = flag.Uint64("seed", 1, "seed of the faults")
	allCommit = flag.Bool("commits", false, "let each process of TestPgbench commit between checkpoints")
)

// tables has the columns that the copy has of each table of pgbench, the key first.
var tables = map[string]string{
	"accounts": "aid, bid, abalance", "tellers": "tid, bid, tbalance", "branches": "bid, bbalance",
	"history": "tid, bid, aid, delta, mtime",
}

// A bench is a server under the load of pgbench, and a flow that copies its tables to another schema.
type bench struct {
	t      *testing.T
	server *pgserver.Server
	db     pgtest.DB // of the server
	url    atomic.Pointer[string]
	spec   spec
	child  *process.Process
	slots  int // of standbys, so far
}

// TestPgbench copies the tables of pgbench through faults. Each transaction adds one amount to an account, a teller, a
// branch and the history, so the four sums agree in every state of the copy that is a state of the source. Every
// other process commits between checkpoints.
func TestPgbench(t *testing.T) {
	long.Only(t)
	t.Parallel()
	b := newBench(t)
	b.spec.IsSlow = true
	b.start()
	defer func() { _ = b.child.Signal(syscall.SIGKILL); b.child.Broken(t, &report{}) }()
	b.await("the slot", func() bool {
		return b.number("SELECT count(confirmed_flush_lsn) FROM pg_replication_slots") > 0
	})
	stopLoad := b.repeat(b.pay)

	for range 2 + *faults/20 {
		before := b.number("SELECT count(*) FROM copy.accounts")
		b.await("more rows", func() bool {
			return b.number("SELECT count(*) FROM copy.accounts") > min(before, 99_999)
		})
		t.Logf("kill with %d of 100000 accounts in the copy", b.number("SELECT count(*) FROM copy.accounts"))
		b.kill()
	}
	b.spec.IsSlow = false
	b.kill()
	b.await("the last table", func() bool {
		return b.number("SELECT count(*) FROM copy.accounts, copy.branches") == 100_000 &&
			b.number("SELECT count(*) FROM copy.tellers") == 10
	})
	b.awaitProgress() // what is paid from now on is behind all ranges
	b.awaitProgress()

	var reads atomic.Int64
	stopReads := b.repeat(func(ctx context.Context) { b.checkBalances(ctx, &reads) })
	b.causeFaults()
	stopLoad()
	b.awaitCopy(b.number("SELECT count(*) FROM pgbench_history"))
	stopReads()

	for table, columns := range tables {
		source, copied := "SELECT "+columns+" FROM pgbench_"+table, "TABLE copy."+table
		if rows := b.db.Rows("(" + source + " EXCEPT ALL " + copied + ") UNION ALL (" + copied + " EXCEPT ALL " +
			source + ")"); rows != nil {
			t.Errorf("%d rows of %s differ, such as %s", len(rows), table, rows[0])
		}
	}
	t.Logf("%d transactions; the balances agreed in %d reads", b.number("SELECT count(*) FROM copy.history"),
		reads.Load())
}

func newBench(t *testing.T) *bench {
	b := &bench{t: t, spec: spec{URL: "@" + filepath.Join(t.TempDir(), "url"), Dir: t.TempDir()}}
	b.use(pgserver.Start(t, "max_wal_size = 128MB", "min_wal_size = 32MB"))
	if out, err := exec.Command(pgserver.Program(t, "pgbench"), "-iq", "-I", "dtGp",
		b.server.URL()).CombinedOutput(); err != nil {
		t.Fatalf("pgbench: %v\n%s", err, out)
	}
	b.db.Exec("CREATE SCHEMA copy; ALTER TABLE pgbench_history REPLICA IDENTITY FULL")
	for table, columns := range tables {
		b.db.Exec(fmt.Sprintf("CREATE TABLE copy.%s AS SELECT %s FROM pgbench_%[1]s LIMIT 0", table, columns))
		if table != "history" {
			b.db.Exec("ALTER TABLE copy." + table + " ADD PRIMARY KEY (" + columns[:3] + ")")
		}
	}
	return b
}

// use makes a server the one that all clients connect to. The flow reads its URL from a file.
func (b *bench) use(s *pgserver.Server) {
	path := b.spec.URL[1:]
	if err := os.WriteFile(path+".new", []byte(s.URL()), 0o600); err != nil {
		b.t.Fatal(err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		b.t.Fatal(err)
	}
	b.server, b.db = s, pgtest.At(b.t, s.URL())
	b.url.Store(new(s.URL()))
}

func (b *bench) number(query string) int {
	n, _ := strconv.Atoi(b.db.Value(query))
	return n
}

func (b *bench) start() {
	b.spec.Commits = *allCommit || b.child != nil && !b.spec.Commits
	b.child = process.Start(b.t, b.spec, 24*time.Hour)
}

func (b *bench) await(what string, holds func() bool) {
	b.t.Helper()
	err := wait.Until(nil, func() (bool, any) {
		done, said := holds(), b.child.Said()
		if !done && strings.Contains(said, "ended:") {
			b.t.Fatalf("the flow has ended before %s:\n%s", what, said)
		}
		return done, said
	})
	if err != nil {
		b.t.Fatalf("waiting for %s: %v", what, err)
	}
}

func (b *bench) awaitCopy(payments int) {
	b.t.Helper()
	b.await("the copy", func() bool { return b.number("SELECT count(*) FROM copy.history") >= payments })
}

// awaitProgress waits until the copy has a transaction that begins after the call, and until a process
// that may commit between checkpoints has done so.
func (b *bench) awaitProgress() {
	b.t.Helper()
	b.awaitCopy(b.number("SELECT count(*) FROM pgbench_history") + clients + 1)
	if b.spec.Commits {
		b.await("a commit between checkpoints", func() bool { return strings.Contains(b.child.Said(), logging) })
	}
}

// repeat calls f again and again until stop is called.
func (b *bench) repeat(f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; <-time.After(100 * time.Millisecond) {
			f(ctx)
		}
	})
	stop = func() { cancel(); running.Wait() }
	b.t.Cleanup(stop)
	return stop
}

const clients = 2

// pay runs pgbench for a while. It fails while the server is away.
func (b *bench) pay(ctx context.Context) {
	_ = exec.CommandContext(ctx, pgserver.Program(b.t, "pgbench"), "-n", "-c", strconv.Itoa(clients), "-R", "300",
		"-T", "1",
		*b.url.Load()).Run()
}

// checkBalances reads the copy until the server goes away.
func (b *bench) checkBalances(ctx context.Context, reads *atomic.Int64) {
	conn, err := pgx.Connect(ctx, *b.url.Load())
	if err != nil {
		return
	}
	defer conn.Close(ctx)
	const query = `SELECT (SELECT sum(abalance) FROM copy.accounts), (SELECT sum(tbalance) FROM copy.tellers),
		(SELECT sum(bbalance) FROM copy.branches), (SELECT sum(delta) FROM copy.history)`
	for sums := [4]int64{}; conn.QueryRow(ctx, query).Scan(&sums[0], &sums[1], &sums[2], &sums[3]) == nil; {
		reads.Add(1)
		if sums != [4]int64{sums[0], sums[0], sums[0], sums[0]} {
			b.t.Errorf("accounts, tellers, branches and history of the copy have the sums %v", sums)
		}
		<-time.After(100 * time.Millisecond)
	}
}

func (b *bench) causeFaults() {
	kinds := []struct {
		name  string
		cause func()
	}{
		{"promotion", b.promote}, {"move", b.move}, {"kill", b.kill},
		{"restart of the server", func() { b.server.Stop(); b.server.Start() }},
		{"crash of the server", func() { b.server.Crash(); b.server.Start() }},
	}
	r, counts := rand.New(rand.NewPCG(*seed, 0)), map[string]int{}
	for i := range len(kinds) + *faults {
		kind := kinds[i%len(kinds)]
		if i >= len(kinds) && (i+1)%25 != 0 {
			kind = kinds[1+r.IntN(len(kinds)-1)]
		} else if i >= len(kinds) {
			kind = kinds[0]
		}
		kind.cause()
		counts[kind.name]++
		if r.IntN(3) > 0 { // otherwise the next fault meets the recovery from this one
			b.awaitProgress()
		}
		<-time.After(time.Duration(r.IntN(200)) * time.Millisecond)
	}
	b.awaitProgress()
	b.t.Logf("faults: %v", counts)
}

func (b *bench) kill() {
	// The sinks repeat their start while the server is away. An attempt that has begun must last.
	if _, running, _ := strings.Cut(b.child.Said(), "msg=resuming"); strings.Contains(running, "restarting") {
		b.t.Errorf("the flow has restarted by itself:\n%s", b.child.Said())
	}
	_ = b.child.Signal(syscall.SIGKILL)
	b.child.Wait(b.t, &report{})
	if !b.child.Killed {
		b.t.Fatalf("the flow has ended:\n%s", b.child.Said())
	}
	b.start()
}

func (b *bench) move() {
	b.awaitProgress() // the child handles the signal
	before := strings.Count(b.child.Said(), "moved:")
	_ = b.child.Signal(syscall.SIGUSR1)
	b.await("the move", func() bool { return strings.Count(b.child.Said(), "moved:") > before })
	if strings.Count(b.child.Said(), "moved: <nil>") <= before {
		b.t.Fatalf("the move has failed:\n%s", b.child.Said())
	}
}

// promote sets up a synchronous standby as the manual says, and lets it take over after a crash.
func (b *bench) promote() {
	b.slots++
	name := fmt.Sprint("standby", b.slots)
	standby := b.server.Standby(name, "hot_standby_feedback = on", "sync_replication_slots = on",
		"cluster_name = "+name)
	pgserver.SQL(b.t, b.server.URL(), "ALTER SYSTEM SET synchronized_standby_slots = "+name,
		"ALTER SYSTEM SET synchronous_standby_names = "+name, "SELECT pg_reload_conf()")
	b.await("the standby", func() bool {
		return b.number("SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'sync'") > 0
	})
	b.awaitProgress()
	b.db.CopySlots(pgtest.At(b.t, standby.URL()))

	old := b.server
	old.Crash()
	b.use(standby)
	standby.Promote()
	_ = os.RemoveAll(old.Dir)
}
