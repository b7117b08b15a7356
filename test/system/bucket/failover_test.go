//go:build system

package bucket

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot/remote"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/memdb"
)

// lags are the numbers of writes that a failover takes.
var lags = []int{0, 1, 2, 3, 4, 6, 9, 14, 22, math.MaxInt}

// TestFailoverAtEachRequest fails the database over before and after each request of a short run. The rest of each
// story is drawn. The gate tries all requests only for a job that has a log and its sink in the database.
func TestFailoverAtEachRequest(t *testing.T) {
	for i := range uint64(8) {
		s := setup{hasLog: i&1 != 0, isShared: i&2 != 0, spills: i&4 != 0}
		t.Run(s.String(), func(t *testing.T) {
			t.Parallel()
			stride := long.Cases(5, 5, 1)
			if s.spills { // such runs are slow
				stride = long.Cases(15, 15, 1)
			} else if s.hasLog && s.isShared {
				stride = 1
			}
			for round := range cmp.Or(*seeds, uint64(long.Cases(1, 1, 5))) {
				for point, points := 1, len(tell(t, s).requests); point <= points; point += stride {
					r := rand.New(rand.NewPCG(round, i<<32|uint64(point)))
					s := s
					s.hasDir = r.IntN(2) == 0
					s.failover = failover{point, lags[r.IntN(len(lags))], fates[r.IntN(len(fates))]}
					tell(t, s)
				}
			}
		})
	}
}

// TestSynchronousStandbyNeedsNobody fails over at some requests. No start may be told that it goes back.
func TestSynchronousStandbyNeedsNobody(t *testing.T) {
	t.Parallel()
	s := setup{hasLog: true, isSynchronous: true}
	for point, points := 1, len(tell(t, s).requests); point <= points; point += long.Cases(7, 7, 1) {
		s.hasDir, s.failover = point%2 == 0, failover{point, 0, fates[point%len(fates)]}
		tell(t, s)
	}
}

// TestFailoverOfIdleJob has no request but those with which the job looks for a loss.
func TestFailoverOfIdleJob(t *testing.T) {
	for i := range 8 {
		s := setup{hasLog: true, isShared: i&1 != 0, hasDir: i&2 != 0}
		s.lag = i & 4 * 2
		t.Run(s.String(), func(t *testing.T) {
			t.Parallel()
			inSite(t, s, func(x *site) {
				x.source.staysOpen.Store(true)
				p := x.start(actors.Config{})
				time.Sleep(time.Minute)
				x.failOver(p)
				time.Sleep(5 * time.Second)
				if s.isShared || s.lag == 0 {
					x.checkOutput()
					p.kill() // the next process must not take this failover for a loss
				}
				x.source.staysOpen.Store(false)
				x.supervise(p)
				if got, want := x.remedies > 0, !s.isShared && s.lag > 0; got != want {
					x.t.Errorf("a person was needed: %t, want %t", got, want)
				}
			})
		})
	}
}

// TestFailoverTakesOnlyOutput loses the latest write of a sink, and none of the store.
func TestFailoverTakesOnlyOutput(t *testing.T) {
	t.Parallel()
	s := setup{isShared: true, failover: failover{lag: 1, fate: lives}}
	tellAt(t, s, "commit out, done")
	s.hasLog = true
	tellAt(t, s, "commit out, done")
	s.hasLog, s.spills = false, true
	tellAt(t, s, "spill out, done")
}

// TestRemedyNamesLastCommit leaves logs that end with a marker, and directories with a later checkpoint.
func TestRemedyNamesLastCommit(t *testing.T) {
	t.Parallel()
	for _, f := range []failover{{lag: 0, fate: dies}, {lag: 1, fate: lives}, {lag: 3, fate: dies}} {
		tellAt(t, setup{hasLog: true, hasDir: f.lag == 3, failover: f}, "put checkpoints/")
	}
}

// TestFailoverTakesWholeLog leaves a directory whose log is gone, and whose output is lost.
func TestFailoverTakesWholeLog(t *testing.T) {
	t.Parallel()
	s := setup{hasLog: true, hasDir: true, isShared: true, failover: failover{lag: math.MaxInt, fate: lives}}
	tellAt(t, s, "commit out, done")
	s.spills = true
	tellAt(t, s, "delete pieces out, done")
}

// TestFailoverDuringChecks lets a start find its checkpoint on one server, and the ledger on the next.
func TestFailoverDuringChecks(t *testing.T) {
	t.Parallel()
	s := setup{isShared: true}
	requests := tell(t, s).requests
	stop := slices.IndexFunc(requests, func(r string) bool { return strings.HasPrefix(r, "delete doubts/") })
	s.failover = failover{stop + slices.Index(requests[stop:], "read ledger out") + 1, 8, lives}
	tell(t, s)
}

// TestFailoverAfterStop loses nothing, and a process that has stopped has left no doubt.
func TestFailoverAfterStop(t *testing.T) {
	for i := range 4 {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Parallel()
			inSite(t, setup{hasLog: i&1 != 0, hasDir: i&2 != 0}, func(x *site) {
				p := x.start(actors.Config{})
				time.Sleep(firstRun)
				p.halt()
				x.db.FailOver(x.db.Writes())
				x.start(actors.Config{}).finish()
				x.checkOutput()
			})
		})
	}
}

// TestFailoverAtLastCommit loses the end of a flow while its process still runs. That must not report success.
func TestFailoverAtLastCommit(t *testing.T) {
	run := func(x *site) {
		x.start(actors.Config{}).finish()
		x.checkOutput()
	}
	for i, lag := range []int{1, 1, 2, 2, 6, 6} {
		s := setup{hasLog: i&1 != 0, isShared: true, failover: failover{lag: lag, fate: lives}}
		t.Run(s.String(), func(t *testing.T) {
			t.Parallel()
			for i, request := range inSite(t, s, run).requests {
				if request == "commit out, done" {
					s.point = i + 1
				}
			}
			if inSite(t, s, run).lost != lag {
				t.Errorf("the failover has not taken %d writes", lag)
			}
		})
	}
}

// TestFailoverUnderLaggingCopies loses the mark that the store is behind. Only the temporary directory has the state
// that fits the output.
func TestFailoverUnderLaggingCopies(t *testing.T) {
	t.Parallel()
	inSite(t, setup{}, func(x *site) {
		lagging := func() actors.Config {
			return actors.Config{Bucket: &actors.Bucket{Store: memdb.Cheap{Conn: x.db.Connect(nil)}, Lag: time.Minute}}
		}
		x.source.staysOpen.Store(true)
		p := x.start(lagging())
		time.Sleep(firstRun / 2)
		p.halt()

		p = x.start(lagging())
		time.Sleep(x.interval / 2)
		claimed := x.db.Writes()
		time.Sleep(x.interval)
		if x.db.FailOver(claimed) == 0 {
			x.t.Fatal("the failover has taken nothing")
		}
		time.Sleep(time.Minute)
		x.source.staysOpen.Store(false)
		p.finish()
		x.checkOutput()
	})
}

// withoutGuard is the store as release 0.6.0 sees it.
type withoutGuard struct{ blob.Store }

func (withoutGuard) CommitCost() operator.CommitCost { return operator.Cheap }

// TestLogWithHoleStarts lets a writer that knows nothing of failovers append behind the commits that one has taken.
func TestLogWithHoleStarts(t *testing.T) {
	for i := range 4 {
		s := setup{hasLog: true, isShared: i&1 != 0, hasDir: i&2 != 0}
		t.Run(s.String(), func(t *testing.T) {
			t.Parallel()
			inSite(t, s, func(x *site) {
				x.interval = time.Minute
				p := x.start(actors.Config{Bucket: &actors.Bucket{Store: withoutGuard{x.db.Connect(nil)}}})
				time.Sleep(firstRun)
				x.lost = x.db.FailOver(x.db.WritesUntil(time.Now().Add(-200 * time.Millisecond)))
				time.Sleep(100 * time.Millisecond)
				p.kill()
				x.hasDoubt = true // the hole counts as one
				if err := x.checkStore(); !errors.Is(err, remote.ErrHole) {
					x.t.Fatalf("the store has the damage %v, want a hole", err)
				}
				x.supervise(p)
				if got := x.remedies > 0; got == s.isShared {
					x.t.Errorf("a person was needed: %t", got)
				}
			})
		})
	}
}
