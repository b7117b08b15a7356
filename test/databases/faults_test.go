//go:build linux

package databases

import (
	"flag"
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/sqldb"
	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/port"
	"github.com/flyball-stream/flyball/test/kit/process"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

var seed = flag.Uint64("seed", 1, "seed for the order of faults")

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "flow" {
		os.Args = os.Args[1:]
		cluster.Main(seating)
	}
	os.Exit(m.Run())
}

const seats = 50

// seatOf returns a key that changes its case in each round.
func seatOf(i int64) string { return fmt.Sprint([]string{"seat", "SEAT"}[i/seats%2], i%seats) }

// seating appends all numbers to a table, and keeps the latest ones in another.
var seating = dataflow.Define("seating", dataflow.ExactlyOnce, func(g *dataflow.Graph, p struct{ DB sqldb.Database }) {
	numbers := gen.Sequence(g, "in", 1<<40, gen.Rate[int64](500), gen.Splits[int64](1))
	sqldb.Write(numbers, "numbers", p.DB.Table("numbers"))
	changes := dataflow.FlatMap(numbers, "move", func(i int64) iter.Seq[change[string, int64]] {
		return slices.Values([]change[string, int64]{set(seatOf(i), i), del[int64](seatOf(i + seats))})
	})
	sqldb.WriteTable(tableOf(changes), "seats", sqldb.Target{Database: p.DB, Table: "seats", Others: sqldb.DeleteOthers})
})

// A story lets faults strike the replicas of a flow and their database.
type story struct {
	t       *testing.T
	db      *database
	server  *broker.Server // nil for SQLite
	random  *rand.Rand
	bucket  string
	leader  *replica
	numbers int64 // in the last state that was read
	states  int
}

type replica struct {
	*process.Process
	http        string
	parallelism int
}

func TestFaults(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	t.Run("sqlite", func(t *testing.T) {
		t.Parallel()
		play(t, newSQLite(t), nil)
	})
	for _, kind := range servers() {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			server := broker.Start(t, kind)
			play(t, newMySQL(t, server.Address), server)
		})
	}
}

func play(t *testing.T, d *database, server *broker.Server) {
	d.exec("CREATE TABLE numbers (i BIGINT)",
		"CREATE TABLE seats (seat "+d.either("VARCHAR(9)", "TEXT COLLATE NOCASE")+" PRIMARY KEY, i BIGINT)")
	s := &story{t: t, db: d, server: server, random: rand.New(rand.NewPCG(*seed, 0)), bucket: t.TempDir()}
	s.leader = s.start()
	s.progress()

	type fault struct {
		name   string
		strike func()
	}
	faults := []fault{{"kill", s.kill}, {"handover", s.handOver}, {"rescale", s.rescale}, {"stall", s.stall}}
	if server != nil {
		faults = slices.Insert(faults, 1, fault{"server", s.killServer})
	}
	counts := map[string]int{}
	for i := range long.Cases(1, 3, 30) {
		f := faults[i%len(faults)]
		time.Sleep(time.Duration(s.random.IntN(50_000)) * time.Microsecond) // to any step of a commit
		f.strike()
		s.progress()
		counts[f.name]++
	}
	s.stop(s.leader)
	s.observe()
	d.want("SELECT count(*) FROM flyball_ledger", "2")
	t.Logf("faults %v; %d numbers; %d states were read, all right", counts, s.numbers, s.states)
}

// start starts a replica with an empty disk, and another parallelism than the leader's.
func (s *story) start() *replica {
	r := &replica{http: fmt.Sprint("127.0.0.1:", port.Number(s.t)), parallelism: 1}
	if s.leader != nil {
		r.parallelism = s.leader.parallelism%3 + 1
	}
	r.Process = process.Program(s.t, 15*time.Minute, os.Args[0], "flow", "-db-driver", s.db.Driver, "-db-dsn", s.db.DSN,
		"-state", s.t.TempDir(), "-copies-url", "file://"+s.bucket, "-standby", "-http", r.http, "-log-level", "info",
		"-interval", "200ms", "-latency", "20ms", "-parallelism", strconv.Itoa(r.parallelism))
	return r
}

// standby starts a replica, and waits until it stands by.
func (s *story) standby() *replica {
	r := s.start()
	s.awaitLog(r, standsBy)
	return r
}

// These are parts of the log.
const standsBy, leads, deposed = "standing by", "leading as", "another replica has taken over"

func (s *story) awaitLog(r *replica, text string) {
	s.t.Helper()
	s.until(r, func() bool { return strings.Contains(r.Said(), text) })
}

// until reads the database until a condition holds.
func (s *story) until(r *replica, holds func() bool) {
	s.t.Helper()
	err := wait.Until(nil, func() (bool, any) {
		s.observe()
		return holds() || r.Ended(), nil
	})
	if err != nil || !holds() {
		s.t.Fatalf("%v; the replica says:\n%s", err, r.Said())
	}
}

// progress waits for more rows than a commit that was under way can have.
func (s *story) progress() {
	s.t.Helper()
	s.observe()
	want := s.states + 3
	s.until(s.leader, func() bool { return s.states >= want })
}

// observe checks that both tables show the result for the same prefix of the input.
func (s *story) observe() {
	s.t.Helper()
	got, err := s.db.rows(`SELECT seat, i, 0, 0 FROM seats UNION ALL
		SELECT 'total', count(*), count(DISTINCT i), coalesce(max(i) + 1, 0) FROM numbers`)
	must(s.t, err)
	var n int64
	_, total, _ := strings.Cut(got, "total|")
	_, err = fmt.Sscan(strings.ReplaceAll(total, "|", " "), &n)
	must(s.t, err)
	want := []string{fmt.Sprintf("total|%d|%[1]d|%[1]d", n)}
	for i := max(n-seats, 0); i < n; i++ {
		want = append(want, fmt.Sprintf("%s|%d|0|0", seatOf(i), i))
	}
	slices.Sort(want)
	if got != strings.Join(want, " ") || n < s.numbers {
		s.t.Fatalf("after %d numbers a reader sees\n%s\nwant\n%s", s.numbers, got, want)
	}
	if n > s.numbers {
		s.numbers, s.states = n, s.states+1
	}
}

func (s *story) stop(r *replica) {
	must(s.t, r.Signal(syscall.SIGTERM))
	r.End(s.t)
}

func (s *story) kill() {
	must(s.t, s.leader.Signal(syscall.SIGKILL))
	if s.leader.End(s.t); !s.leader.Killed {
		s.t.Fatal("the leader was not killed")
	}
	s.leader = s.start()
}

func (s *story) handOver() {
	next := s.standby()
	s.stop(s.leader)
	s.leader = next
}

// stall stops the leader until a standby has written, and then lets it go on with what it had begun. A stopped process
// may hold the lock of SQLite, which nobody can take from it, so there the standby only has to lead.
func (s *story) stall() {
	old, next := s.leader, s.standby()
	must(s.t, old.Signal(syscall.SIGSTOP))
	s.leader = next
	s.awaitLog(next, leads)
	if s.server != nil {
		s.progress()
	}
	must(s.t, old.Signal(syscall.SIGCONT))
	s.awaitLog(old, deposed)
	s.stop(old)
}

// rescale returns when the flow has the new parallelism.
func (s *story) rescale() {
	r := s.leader
	r.parallelism = r.parallelism%3 + 1
	out, err := exec.Command(os.Args[0], "flow", "rescale", "-http", r.http, strconv.Itoa(r.parallelism)).CombinedOutput()
	if err != nil {
		s.t.Fatalf("rescale: %v: %s", err, out)
	}
}

func (s *story) killServer() {
	s.server.Kill()
	if _, err := s.db.rows("SELECT 1"); err == nil {
		s.t.Fatal("the server still answers")
	}
	s.server.Start()
	must(s.t, wait.Until(nil, func() (bool, any) { return s.db.pool.Ping() == nil, nil }))
}
