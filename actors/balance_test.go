package actors

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A skewedRun counts keys on three subtasks, which wait for a service time with each record.
type skewedRun struct {
	*running
	keys []int // of the records
	out  *ledger[dataflow.Entry[int, int64]]
}

const (
	skewedRate    = 100 // records a second
	skewedService = 8 * time.Millisecond
)

// keysOf returns keys whose groups one of three subtasks owns at first.
func keysOf(subtask, n int) (keys []int) {
	hash, _ := codec.HashFor[int]()
	for key := 0; len(keys) < n; key++ {
		g := state.GroupOf(hash(key), state.DefaultGroups)
		if g >= subtask*state.DefaultGroups/3 && g < (subtask+1)*state.DefaultGroups/3 {
			keys = append(keys, key)
		}
	}
	return keys
}

// inTurn returns the keys of the records of some seconds. Each key has the same number in each second.
func inTurn(seconds int, keys []int) (all []int) {
	for i := range seconds * skewedRate {
		all = append(all, keys[i%len(keys)])
	}
	return all
}

func runSkewed(t *testing.T, cfg Config, keys []int) *skewedRun {
	cfg.Parallelism, cfg.Linger = 3, 20*time.Millisecond
	cfg.Assign = plan.Assign // keysOf assumes the default owners
	r := &skewedRun{keys: keys, out: newLedger[dataflow.Entry[int, int64]]()}
	r.running = runJob(t, cfg, func(g *dataflow.Graph) {
		in := gen.Records(g, "in", int64(len(keys)), func(i int64) int { return keys[i] }, gen.Rate[int](skewedRate))
		byKey := dataflow.KeyBy(in, "by-key", func(key int) int { return key })
		counts := dataflow.Rolling(byKey, "count", agg.Count[int]())
		served := dataflow.Map(counts, "serve", func(e dataflow.Entry[int, int64]) dataflow.Entry[int, int64] {
			<-time.After(skewedService)
			return e
		})
		dataflow.Write(served, "out", r.out)
	})
	return r
}

// busyShares returns the share of the next seconds that each subtask of the count works, by the tasks' own meters.
func (r *skewedRun) busyShares(seconds time.Duration) (shares []float64) {
	before := r.Stats()
	<-time.After(seconds * time.Second)
	for i, t := range r.Stats().Tasks {
		if !t.Source {
			shares = append(shares, float64(t.Busy-before.Tasks[i].Busy)/float64(seconds*time.Second))
		}
	}
	return shares
}

// check waits for the end of the run, and checks that each count of each key has come once.
func (r *skewedRun) check() {
	r.t.Helper()
	r.end(false)
	want, counts := map[dataflow.Entry[int, int64]]int{}, map[int]int64{}
	for _, key := range r.keys {
		counts[key]++
		want[dataflow.Entry[int, int64]{Key: key, Value: counts[key]}]++
	}
	for _, e := range r.out.all() {
		want[e]--
	}
	for e, missing := range want {
		if missing != 0 {
			r.t.Fatalf("%+v came %d times too seldom", e, missing)
		}
	}
}

func (r *skewedRun) balance(want string) {
	r.t.Helper()
	if report, err := r.Balance(r.t.Context()); err != nil || !strings.Contains(report, want) {
		r.t.Errorf("Balance returned %q, %v; want %q in the report", report, err, want)
	}
}

// skewedMean is the share of its time that each subtask works if all work the same.
const skewedMean = skewedRate * float64(skewedService) / float64(time.Second) / 3

func TestBalanceOnRequest(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for _, hosts := range []int{1, 3} {
		t.Run(fmt.Sprint(hosts, " hosts"), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				r := runSkewed(t, Config{Hosts: hosts}, inTurn(12, keysOf(0, 25)))
				<-time.After(time.Second)
				if shares := r.busyShares(2); slices.Max(shares) < 2.7*skewedMean { // a call counts at its end
					t.Errorf("without a request the subtasks work %.2f of the time", shares)
				}

				r.balance("key groups of count")
				if shares := r.busyShares(3); slices.Max(shares) > 1.2*skewedMean {
					t.Errorf("after a balance the subtasks work %.2f of the time", shares)
				}
				r.balance("which is within 20%")
				r.check()
			})
		})
	}
}

// TestBalanceFollowsShifts lets a job balance itself while the load shifts from the keys of one subtask to others.
func TestBalanceFollowsShifts(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		// One key too many is 33% above the mean. Near the tolerance of 20%, noise would decide when the job moves it.
		keys := slices.Concat(inTurn(15, keysOf(0, 9)), inTurn(16, keysOf(2, 9)))
		r := runSkewed(t, Config{Hosts: 3, Balance: BalanceOn}, keys)
		for shift := range 2 {
			<-time.After(6 * time.Second)
			moves := r.Stats().Balance.Moves
			if shares := r.busyShares(8); slices.Max(shares) > 1.2*skewedMean {
				t.Errorf("after shift %d the subtasks work %.2f of the time", shift, shares)
			}
			if b := r.Stats().Balance; b.Moves != moves || moves == 0 {
				t.Errorf("after shift %d: %d moves, and %d when the load was steady; the last %s", shift, moves,
					b.Moves-moves, b.Last)
			}
			<-time.After(time.Second)
		}
		r.check()
	})
}

// TestBalanceWithHotKey checks that a hot key is named, also from another host, and that it stays where it is.
func TestBalanceWithHotKey(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		hot, others := keysOf(1, 1)[0], slices.Concat(keysOf(0, 50), keysOf(2, 50))
		keys, random := inTurn(8, []int{hot}), rand.New(rand.NewPCG(1, 2))
		for i := 0; i < len(keys); i += 4 {
			keys[i] = others[random.IntN(len(others))]
		}
		r := runSkewed(t, Config{Hosts: 3, Balance: BalanceOn}, keys)
		<-time.After(5 * time.Second)

		r.balance(fmt.Sprintf(`the key "%d" has 100%% of its records and cannot be divided`, hot))
		s := r.Stats()
		i := slices.IndexFunc(s.Tasks, func(t stats.Task) bool { return !t.Source && t.Subtask == 1 })
		if w := s.Tasks[i].Workload; w == nil || len(w.HotKeys) != 1 || w.HotKeys[0].Key != fmt.Sprint(hot) {
			t.Errorf("the workload of the subtask with key %d is %+v", hot, w)
		}
		if s.Balance.Moves > 0 {
			t.Errorf("the job %s", s.Balance.Last)
		}
		r.check()
	})
}
