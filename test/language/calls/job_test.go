//go:build system

package calls

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A job is a flow that runs beside the test.
type job struct {
	*actors.Job
	cancel context.CancelFunc
	ended  chan struct{}
	err    error
}

func graphOf(build func(*dataflow.Graph)) (*plan.Graph, error) {
	f := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { build(g) })
	return f.Build(f.Params())
}

func start(t testing.TB, cfg actors.Config, build func(*dataflow.Graph)) *job {
	t.Helper()
	g, err := graphOf(build)
	if err != nil {
		t.Fatal(err)
	}
	if cfg.Dir == "" {
		cfg.Dir = t.TempDir()
	}
	cfg.Fabric, cfg.StoreBytes = fabric.Connect, 16<<20
	j := &job{ended: make(chan struct{})}
	if j.Job, err = actors.New(g, cfg); err != nil {
		t.Fatal(err)
	}
	var ctx context.Context
	ctx, j.cancel = context.WithCancel(context.Background())
	go func() {
		defer close(j.ended)
		j.err = errors.Join(j.Run(ctx), j.Close())
	}()
	t.Cleanup(func() {
		j.Cancel()
		<-j.ended
	})
	return j
}

func (j *job) wait() error {
	<-j.ended
	return j.err
}

func (j *job) stop() error {
	j.cancel()
	return j.wait()
}

// count returns a counter of a step.
func (j *job) count(step, name string) int64 {
	return j.Stats().Counters[stats.CounterKey{Step: step, Name: name}]
}

// pause lets time pass until ctx ends.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// pass lets virtual time pass.
func pass(d time.Duration) { <-time.After(d) }

// once is the policy of a job that does not restart, and always that of one that does so after each kill.
var (
	once   = actors.RestartPolicy{Attempts: -1}
	always = actors.RestartPolicy{Attempts: 1000, UserAttempts: 1000, Backoff: time.Millisecond}
)

// A killer fails the attempt of a flow on request.
type killer struct{ isArmed atomic.Bool }

func (k *killer) strike() error {
	if k.isArmed.Swap(false) {
		return operator.Unavailable(errors.New("killed"))
	}
	return nil
}

func killable[T any](k *killer, s dataflow.Stream[T]) dataflow.Stream[T] {
	passed, _ := dataflow.TryMap(s, "kill", func(v T) (T, error) { return v, k.strike() })
	return passed
}

// disturb kills, rescales and moves a job in turn, with pauses of up to gap, until it ends. It returns the number of
// changes that were made while records flowed.
func (j *job) disturb(k *killer, r *rand.Rand, gap time.Duration) (live int) {
	for n := 0; ; n++ {
		select {
		case <-j.ended:
			return live
		case <-time.After(time.Duration(r.Int64N(int64(gap)))):
		}
		var c actors.Change
		switch n % 4 {
		case 0, 3:
			c.Parallelism = []int{1, 2, 5}[r.IntN(3)]
		case 1:
			k.isArmed.Store(true)
			continue
		case 2:
			c.Owners = reassign(r, len(j.Hosts()))
		}
		if j.Move(context.Background(), c) == nil {
			live++
		}
	}
}

// reassign gives key groups random owners, and replaces one task.
func reassign(r *rand.Rand, hosts int) func(*plan.Plan, *plan.Assignment) error {
	return func(p *plan.Plan, a *plan.Assignment) error {
		for _, m := range a.Vertices {
			for g := range m.Owners {
				m.Owners[g] = uint16(r.IntN(len(m.Tasks)))
			}
		}
		tasks := a.Vertices[r.IntN(len(a.Vertices))].Tasks
		a.Replace(p, tasks[r.IntN(len(tasks))].ID, r.IntN(max(1, hosts)))
		return nil
	}
}

// noise returns a number below n that depends only on its other arguments.
func noise(seed uint64, i int64, n int64) int64 {
	return rand.New(rand.NewPCG(seed, uint64(i))).Int64N(n)
}

func discard[T any](s dataflow.Stream[T], name string) {
	dataflow.Filter(s, name, func(T) bool { return false })
}
