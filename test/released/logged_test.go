//go:build system

package released

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/port"
)

const (
	loggedRecords, loggedKeys = 1000, 250
	// onlyLogged is how many records, at least, a killed flow has committed after its latest checkpoint.
	onlyLogged = 100
)

var (
	// committedFile has a number of records that the stored flow had committed. It fails if it reads one of them.
	committedFile = filepath.Join(place, "logged", "committed")
	loggedFlags   = []string{"-interval", "3s", "-latency", "200ms", "-rate", "100"}
	loggedCluster = cluster{logged, "cluster", 7801, 3, false}
)

// storeLogged stops or kills the flow logged between two checkpoints.
func storeLogged(t *testing.T, how string) {
	t.Helper()
	address := port.Reserve(t)
	p := flow("logged", append([]string{"-parallelism", "2", "-http", address}, loggedFlags...)...).start(t)
	if how == "kill" {
		killWithLogs(t, []*process{p}, address, stateOf("logged"))
		return
	}
	committed := awaitCommitted(t, p, address, loggedKeys+onlyLogged)
	stop(t, []*process{p})
	write(t, committedFile, os.O_CREATE, strconv.Itoa(committed))
}

// killWithLogs kills the flow logged when a checkpoint below a directory has state that later commits have deleted.
func killWithLogs(t *testing.T, hosts []*process, address, dir string) {
	t.Helper()
	p := hosts[0]
	awaitCommitted(t, p, address, loggedKeys)
	p.awaitCheckpoints(t, 1, dir)
	base := latestCheckpoint(dir)
	committed := awaitCommitted(t, p, address, awaitCommitted(t, p, address, 1)+onlyLogged)
	signalAll(t, hosts, syscall.SIGKILL)
	if latestCheckpoint(dir) != base {
		t.Fatal("a checkpoint has cut the log before the kill; store it again")
	}
	requireCommits(t, dir)
	write(t, committedFile, os.O_CREATE, strconv.Itoa(committed))
}

// awaitCommitted waits until the flow logged has committed at least some records, and returns their number.
func awaitCommitted(t *testing.T, p *process, address string, least int) (n int) {
	t.Helper()
	p.await(t, fmt.Sprint(least, " committed records"), func() bool {
		n, _ = served(address, "records", "all")
		return n >= least
	})
	return n
}

// TestLoggedModel computes the expected output of the flow logged without Flyball.
func TestLoggedModel(t *testing.T) {
	t.Parallel()
	var want []string
	emit := func(a ...any) { want = append(want, "oplain-.txt "+fmt.Sprint(a...), "orolled-.txt "+fmt.Sprint(a...)) }
	for key := range loggedKeys {
		var sum int
		var list, sorted []int
		for i := key; i < loggedRecords; i += loggedKeys {
			emit(i, sum, list, sorted)
			if i%3 == 0 {
				sum, list, sorted = 0, nil, slices.DeleteFunc(sorted, func(v int) bool { return v == i-loggedKeys })
			} else {
				sum, list, sorted = sum+i, append(list, i), append(sorted, i)
			}
		}
		for _, i := range sorted {
			emit("timer ", i)
		}
	}
	slices.Sort(want)
	got := expected(t, "logged")
	report(t, "missing", without(want, got))
	report(t, "too many", without(got, want))
}

// TestLoggedRows reads the rows of a served table that were changed or deleted only in a stored log.
func TestLoggedRows(t *testing.T) {
	parallel(t)
	eachRelease(t, "logged-kill", func(t *testing.T, archive string) {
		occupy(t, "logged")
		unpack(t, archive, "logged")
		address := port.Reserve(t)
		p := flow("logged", "-rate", "0.01", "-http", address).start(t)
		committed := awaitCommitted(t, p, address, 1)
		for i := committed - onlyLogged; i < committed; i++ {
			want := i
			if i%3 == 0 {
				want = 0
			}
			if got, ok := served(address, "latest", strconv.Itoa(i%loggedKeys)); !ok || got != want {
				t.Errorf("the row of record %d is %d (answered: %v), want %d", i, got, ok, want)
			}
		}
	})
}

// TestLogsAreNeeded takes the commits out of stored logs. The flow must notice, or [TestStates] and [TestClusters]
// would pass with a release that ignores logs.
func TestLogsAreNeeded(t *testing.T) {
	parallel(t)
	awaitFailure := func(t *testing.T, hosts ...*process) {
		hosts[0].await(t, "the failure", func() bool {
			return slices.ContainsFunc(hosts, func(p *process) bool {
				return strings.Contains(p.said(), "reads a committed record again")
			})
		})
	}
	eachRelease(t, "logged-kill", func(t *testing.T, archive string) {
		occupy(t, "logged")
		unpack(t, archive, "logged")
		dropCommits(t, stateOf("logged"))
		awaitFailure(t, flow("logged").start(t))
	})
	eachRelease(t, "logs-kill", func(t *testing.T, archive string) {
		long.Only(t)
		c := loggedCluster
		occupy(t, c.dir, "logged")
		unpack(t, archive, c.dir, "logged")
		for _, node := range glob(t, filepath.Join(place, c.dir, "n*")) {
			dropCommits(t, node)
		}
		awaitFailure(t, c.start(t)...)
	})
}

// dropCommits cuts the logs below a directory behind their markers. They must have commits.
func dropCommits(t *testing.T, dir string) {
	t.Helper()
	requireCommits(t, dir)
	for _, path := range commitLogs(dir) {
		if log, ends := readLog(t, path); len(ends) > 0 {
			clear(log[logNoteAt:logHeaderBytes]) // or the cut would count as damage
			write(t, path, os.O_TRUNC, string(log[:ends[0]]))
		}
	}
}
