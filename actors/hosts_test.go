package actors

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// hosts is the number of hosts for all tests of the package.
var hosts = flag.Int("hosts", 1, "run the engine's tests over this many hosts")

// scatter gives each key group a random owner in each attempt of all tests of the package, except for tests that need
// certain owners.
var scatter = flag.Bool("scatter", false, "run the engine's tests with random owners of key groups")

// moves changes the parallelism and the owners of key groups at every third checkpoint of all tests of the package.
var moves = flag.Bool("moves", false, "run the engine's tests while key groups, splits and tasks move")

// openJob is New for the tests of the package.
func openJob(g *plan.Graph, cfg Config) (*Job, error) {
	cfg.Hosts, cfg.Fabric = cmp.Or(cfg.Hosts, *hosts), fabric.Connect
	if *scatter && cfg.Assign == nil {
		cfg.Assign = assignScattered
	}
	if !*moves {
		return New(g, cfg)
	}

	var j *Job
	observe := cfg.Events.Checkpoint
	cfg.Events.Checkpoint = func(c stats.Checkpoint) {
		if observe != nil {
			observe(c)
		}
		if c.ID%3 == 0 {
			go moveAtRandom(j, c.ID)
		}
	}
	j, err := New(g, cfg)
	return j, err
}

// moveAtRandom changes the parallelism and the owners of key groups of a running job.
func moveAtRandom(j *Job, seed uint64) {
	r := rand.New(rand.NewPCG(seed, 3))
	c := Change{Owners: scatterOwners(r)}
	if r.IntN(2) == 0 {
		c.Parallelism = 1 + r.IntN(4)
	}
	_ = j.Move(context.Background(), c) // the flow may end, or have steps of a fixed parallelism
}

// assignScattered is [plan.Assign] with random owners of key groups. Some tasks may own none.
func assignScattered(p *plan.Plan, hosts int) *plan.Assignment {
	a := plan.Assign(p, hosts)
	for _, m := range a.Vertices {
		for g := range m.Owners {
			m.Owners[g] = uint16(rand.IntN(len(m.Tasks)))
		}
	}
	return a
}

// net returns the network between the hosts of a job.
func (j *Job) net() *fabric.Fabric { return j.others.fabric.(*fabric.Fabric) }

// TestHostsPrepareTogether checks that no host waits for another one to get ready.
func TestHostsPrepareTogether(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		var asked sync.WaitGroup
		asked.Add(3)
		j := &Job{cfg: Config{PrepareHost: func(_ context.Context, name string) error {
			asked.Done()
			asked.Wait()
			if name == "b" {
				return nil
			}
			return errors.New(name)
		}}}
		name, err := j.prepareHosts(t.Context(), []string{"b", "c", "d"})
		if name != "c" || err == nil || err.Error() != name {
			t.Errorf("got %q, %v, want the first host that is not ready", name, err)
		}
	})
}

// TestHostsComeAndGo disconnects, delays and kills hosts at random moments. Every count arrives exactly once.
func TestHostsComeAndGo(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	seeds := uint64(long.Cases(1, 2, 20))
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) { comeAndGo(t, seed) })
		})
	}
}

func comeAndGo(t *testing.T, seed uint64) {
	random, s := rand.New(rand.NewPCG(seed, 0)), newStory(t)
	var events []string
	play := func(words ...string) {
		events = append(events, strings.Join(words, " "))
		if seen := s.play(words); seen != "" {
			t.Errorf("%q: %s", events, seen)
		}
	}
	pause := func(most int) { play("pause", fmt.Sprint(random.IntN(most), "ms")) }
	names := []string{"host-1", "host-2", "host-3"}
	for range 4 + random.IntN(8) {
		pause(300)
		switch i := random.Perm(3); random.IntN(3) {
		case 0:
			play("cut", names[i[0]], names[i[1]], "by chance")
			pause(50)
			play("join", names[i[0]], names[i[1]])
		case 1:
			play("hold", names[i[0]], names[i[1]])
			pause(300)
			play("release", names[i[0]], names[i[1]])
		case 2:
			victim := names[1+random.IntN(2)]
			play("kill", victim)
			pause(50)
			play("revive", victim)
		}
	}
	if got, want := s.play([]string{"end"}), "6000 counts, 6000 of them different: <nil>"; got != want {
		t.Errorf("%q: %s", events, got)
	}
	s.halt()
}

// countSlowly counts 900 events. Each split has one every 20 ms.
func countSlowly(out dataflow.Sink[operator.Entry[int, int64]]) func(g *dataflow.Graph) {
	src := &scripted{order: []string{"0", "1", "2"}, splits: map[string][]cue{}}
	for i := range 900 {
		id := src.order[i%3]
		src.splits[id] = append(src.splits[id], cue{20 * time.Millisecond, ev{Key: i % 10, N: i}})
	}
	return func(g *dataflow.Graph) {
		byKey := dataflow.KeyBy(dataflow.Read(g, "in", src), "by-key", func(e ev) int { return e.Key })
		dataflow.Write(dataflow.Rolling(byKey, "count", agg.Count[ev]()), "out", out)
	}
}

// TestCheckpointWholeOnAllHosts skips a checkpoint if another host has lost its part.
func TestCheckpointWholeOnAllHosts(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		out := newLedger[operator.Entry[int, int64]]()
		out.lenient = true
		var skipped []error
		cfg := Config{Dir: t.TempDir(), Hosts: 2, Parallelism: 2, CheckpointInterval: -1}
		for range 2 {
			r := runJob(t, cfg, countSlowly(out))
			time.Sleep(time.Second)
			r.end(true)
		}
		volumes, err := filepath.Glob(filepath.Join(cfg.Dir, "host-2", "volume-*"))
		if err != nil || len(volumes) < 2 {
			t.Fatalf("host 2 has the volumes %q, %v", volumes, err)
		}
		if err := os.RemoveAll(slices.Max(volumes)); err != nil {
			t.Fatal(err)
		}
		cfg.Events.Damaged = func(err error) { skipped = append(skipped, err) }
		runJob(t, cfg, countSlowly(out)).end(false)
		if len(skipped) != 1 || !strings.Contains(skipped[0].Error(), "host-2") {
			t.Errorf("skipped %v, want one checkpoint because of host-2", skipped)
		}
	})
}

// TestMissingHostIsRefused resumes a flow without one of the hosts that have its state. The output stays as it is.
func TestMissingHostIsRefused(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		cfg := Config{Dir: t.TempDir(), Hosts: 3, Parallelism: 3}
		out := newLedger[operator.Entry[int, int64]]()
		r := runJob(t, cfg, countSlowly(out))
		time.Sleep(time.Second)
		r.end(true)
		cfg.Hosts = 1
		cfg.Faults = func(point string) {
			if point == env.BeforeRecover {
				t.Error("a sink was recovered before the run was refused")
			}
		}
		r = runJob(t, cfg, countSlowly(out))
		<-r.done
		r.halt()
		if r.err == nil || !strings.Contains(r.err.Error(), "run it on the hosts that it ran on") {
			t.Errorf("got %v, want a refusal", r.err)
		}
	})
}

// TestSavepointOutlastsCollection saves a savepoint while a host learns which checkpoints to keep.
func TestSavepointOutlastsCollection(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		var step atomic.Int32
		collect := make(chan struct{})
		var r *running
		cfg := Config{Dir: t.TempDir(), Hosts: 3, Parallelism: 3, CheckpointInterval: -1, Faults: func(p string) {
			switch {
			case p == env.BeforeCollect && step.Load() == 1: // the space of the first takes long to free
				<-collect
			case p == env.BeforePublish && step.Load() == 2:
				r.net().Hold("host-1", "host-3", true)
			}
		}}
		out := newLedger[operator.Entry[int, int64]]()
		r = runJob(t, cfg, countSlowly(out))
		save := func(at int32) {
			step.Store(at)
			if _, err := r.Savepoint(t.Context(), fmt.Sprint(at)); err != nil {
				t.Error(err)
			}
		}
		time.Sleep(time.Second)
		save(1)
		time.Sleep(time.Second)
		saved := make(chan struct{})
		go func() { defer close(saved); save(2) }()
		time.Sleep(time.Second)
		close(collect)
		time.Sleep(time.Second)
		step.Store(3)
		r.net().Hold("host-1", "host-3", false)
		<-saved
		save(3)
		time.Sleep(time.Second)
		for _, h := range r.others.hosts {
			if n := len(h.Store.List()); n != 3 {
				t.Errorf("%s has %d savepoints, want 3", h.Name, n)
			}
		}
		r.end(true)
	})
}

// TestHostsOfOneMachine reads a source that is bound to the machine once, not once for each host.
func TestHostsOfOneMachine(t *testing.T) {
	t.Parallel()
	const n = 1000
	out := newLedger[int]()
	runJob(t, Config{Hosts: 3, Parallelism: 2}, func(g *dataflow.Graph) {
		dataflow.Write(dataflow.Read(g, "in", &own{numbers: numbers{n: n, splits: 3}}), "out", out)
	}).end(false)
	wantNumbers(t, out.all(), func(int) int { return 1 }, n)
}
