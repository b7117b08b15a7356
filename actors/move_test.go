package actors

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

var moveSeeds = flag.Uint64("move-seeds", 0, "run the tests of moves with this many seeds")

// seedsOfMoves returns the number of seeds for a test of moves.
func seedsOfMoves(usual, short uint64) uint64 {
	switch {
	case *moveSeeds > 0:
		return *moveSeeds
	case long.Few():
		return short
	}
	return usual
}

// scatterOwners gives some key groups random owners.
func scatterOwners(r *rand.Rand) func(*plan.Plan, *plan.Assignment) error {
	return func(_ *plan.Plan, a *plan.Assignment) error {
		for _, m := range a.Vertices {
			for g := range m.Owners {
				if r.IntN(3) == 0 {
					m.Owners[g] = uint16(r.IntN(len(m.Tasks)))
				}
			}
		}
		return nil
	}
}

// randomChange returns a change of the parallelism, of the hosts of some tasks, of the owners, or of several of these.
func randomChange(r *rand.Rand, hosts int) (c Change) {
	kinds := 1 + r.IntN(7)
	if kinds&1 != 0 {
		c.Parallelism = 1 + r.IntN(4)
	}
	c.Owners = func(p *plan.Plan, a *plan.Assignment) error {
		for _, m := range a.Vertices {
			if kinds&2 != 0 && r.IntN(2) == 0 {
				a.Replace(p, m.Tasks[r.IntN(len(m.Tasks))].ID, r.IntN(hosts))
			}
		}
		if kinds&4 != 0 {
			return scatterOwners(r)(p, a)
		}
		return nil
	}
	return c
}

// keepMoving makes random changes, one after the other and some milliseconds apart. The function that it returns ends
// that, and returns the number of moves that have succeeded.
func keepMoving(t *testing.T, j *Job, seed uint64, apart int) (end func() (moves int)) {
	ctx, cancel := context.WithCancel(t.Context())
	result := make(chan int)
	go func() {
		r, moves := rand.New(rand.NewPCG(seed, 4)), 0
		for ctx.Err() == nil {
			env.Wait(ctx, time.Duration(1+r.IntN(apart))*time.Millisecond)
			err := j.Move(ctx, randomChange(r, j.cfg.Hosts))
			if err == nil {
				moves++
			} else if !isExpectedOfMove(err) && ctx.Err() == nil {
				t.Error(err)
			}
		}
		result <- moves
	}()
	return func() int {
		cancel()
		return <-result
	}
}

// isExpectedOfMove reports whether a random move may fail with an error.
func isExpectedOfMove(err error) bool {
	return errors.Is(err, ErrNotRunning) || errors.Is(err, ErrNotLive) || errors.Is(err, ErrSuperseded)
}

// TestMovesKeepResults moves key groups, splits and tasks at random through a flow with all kinds of steps. The results
// equal a model, no record is late because of a move, and an endless flow needs no restart.
func TestMovesKeepResults(t *testing.T) {
	t.Parallel()
	for seed := range seedsOfMoves(4, 2) {
		t.Run(fmt.Sprint("seed ", seed, ", ", zooParts[seed%4].name), func(t *testing.T) {
			virtual.TestOrLive(t, func(t *testing.T) {
				z := newZoo(t, seed)
				j := z.run(t, seed, nil)
				end := keepMoving(t, j.Job, seed, 240)
				var total stats.Total
				j.watch(10*time.Millisecond, func(s *stats.Job) {
					total = wantNoFall(t, total, s.Total())
					z.drainAtEnd(j.Job)
				})
				moves, s := end(), j.Stats()
				j.end(false)

				z.check(t)
				if z.endless && (s.Attempt > 1 || moves < 3 && !virtual.Race) {
					t.Errorf("%d moves in %d attempts, want 3 in one; failure: %s", moves, s.Attempt, s.Failure)
				}
				if s.Failure != "" {
					t.Errorf("an attempt has failed: %s", s.Failure)
				}
			})
		})
	}
}

func wantNoFall(t *testing.T, before, now stats.Total) stats.Total {
	t.Helper()
	if now.Read < before.Read || now.Written < before.Written {
		t.Errorf("the totals have fallen from %+v to %+v", before, now)
	}
	return now
}

// A saboteur disturbs a job when it passes the fault points of moves.
type saboteur struct {
	t      *testing.T
	zoo    *zoo
	job    atomic.Pointer[running]
	others sync.WaitGroup // goroutines

	mu    sync.Mutex
	r     *rand.Rand
	next  int // index of the point at which it acts next; it takes all in turn
	left  int // deeds
	deeds []string
}

// pass is [Config.Faults].
func (s *saboteur) pass(point string) {
	j := s.job.Load()
	if j == nil {
		return
	}
	points := env.MovePoints()
	if j.cfg.Hosts == 1 { // it loads nothing
		points = points[slices.Index(points, env.BeforePrepare):]
	}

	s.mu.Lock()
	acts := s.left > 0 && point == points[s.next%len(points)] && s.r.IntN(4) > 0
	deed := []string{"fail", "abort", "stop", "savepoint", "move", "pause", "cut", "hold"}[s.r.IntN(5+j.cfg.Hosts)]
	r := rand.New(rand.NewPCG(s.r.Uint64(), 0))
	if acts {
		s.left, s.next, s.deeds = s.left-1, s.next+1, append(s.deeds, deed+" at "+point)
	}
	s.mu.Unlock()
	if acts {
		s.do(deed, j, r)
	}
}

func (s *saboteur) do(deed string, j *running, r *rand.Rand) {
	ctx, pair := s.t.Context(), r.Perm(3)
	a, b := fmt.Sprint("host-", 1+pair[0]), fmt.Sprint("host-", 1+pair[1])
	switch deed {
	case "fail":
		s.zoo.chaos.failSoon("write")
	case "abort":
		s.zoo.chaos.failSoon("persist")
	case "stop":
		j.stop()
	case "savepoint":
		s.others.Go(func() { _, _ = j.Savepoint(ctx, "during a move") }) // the attempt may fail
	case "move":
		s.others.Go(func() { _ = j.Move(ctx, randomChange(r, j.cfg.Hosts)) }) // it waits for the one under way
	case "pause":
		env.Wait(ctx, 40*time.Millisecond)
	case "cut":
		s.others.Go(func() {
			j.net().Cut(a, b, errors.New("by chance"))
			env.Wait(ctx, 10*time.Millisecond)
			j.net().Join(a, b)
		})
	case "hold":
		s.others.Go(func() {
			j.net().Hold(a, b, true)
			env.Wait(ctx, 40*time.Millisecond)
			j.net().Hold(a, b, false)
		})
	}
}

// TestMovesWithFaults lets a task fail, a checkpoint fail, a host get lost or slow, the job stop, or another request
// arrive in each phase of a move. The results equal a model.
func TestMovesWithFaults(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for seed := range seedsOfMoves(2, 1) {
		t.Run(fmt.Sprint("seed ", seed, ", ", zooParts[seed%4].name), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				z := newZoo(t, seed+4)
				s := &saboteur{t: t, zoo: z, r: rand.New(rand.NewPCG(seed, 5)), next: int(seed), left: 8}
				for run, ended := uint64(0), false; !ended; run++ {
					ended = s.run(seed + 4 + run<<32)
				}
				z.check(t)
				t.Logf("%q", s.deeds)
				if len(s.deeds) == 0 {
					t.Error("no move has passed a fault point")
				}
			})
		})
	}
}

// run runs the job until it ends or is stopped. It reports whether the input has ended.
func (s *saboteur) run(seed uint64) (ended bool) {
	j := s.zoo.run(s.t, seed, s.pass)
	stop, stopped := j.stop, atomic.Bool{}
	j.stop = func() {
		stopped.Store(true)
		stop()
	}
	s.job.Store(j)
	end := keepMoving(s.t, j.Job, seed, 100)
	j.watch(10*time.Millisecond, func(*stats.Job) { s.zoo.drainAtEnd(j.Job) })
	end()
	s.others.Wait()

	ended = !stopped.Load()
	j.halt()
	if j.err != nil && ended {
		s.t.Fatalf("after %q: %v", s.deeds, j.err)
	}
	return ended
}

// TestRescaleMeetsFirstAttempt checks a change against the layout from before the attempt that now runs.
func TestRescaleMeetsFirstAttempt(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		q := runQuietJob(t, Config{})
		defer q.end(true)
		time.Sleep(time.Second)
		early := *q.layout.Load()
		early.assignment = nil
		if _, err := q.changeLayout(&early, Change{Parallelism: 3}); !errors.Is(err, ErrNotRunning) {
			t.Errorf("got %v, want ErrNotRunning", err)
		}
	})
}
