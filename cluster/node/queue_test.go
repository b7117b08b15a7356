package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// boundOf returns the memory bound of the flow "count" at a parallelism, on each of some nodes.
func (tc *testCluster) boundOf(parallelism, nodes int) int64 {
	tc.t.Helper()
	g, cfg, err := tc.buildFlow(tc.request("x", "count", -1).Job, nil)
	if err != nil {
		tc.t.Fatal(err)
	}
	cfg.Parallelism = parallelism
	_, bound, err := actors.BoundOn(g, cfg, nodes)
	if err != nil {
		tc.t.Fatal(err)
	}
	return bound.Total
}

// checkParallelism checks that job x runs with a parallelism, that the cluster has recorded it, and that each node of
// the job has reserved the memory for it and no more.
func (tc *testCluster) checkParallelism(want int) {
	tc.t.Helper()
	j := tc.jobX("a")
	leader := tc.nodes[j.Lead]
	recorded := leader.control.State().GetJobs()["x"].Job.Parallelism
	if runs := leader.job("x").ledEpoch().flow.Parallelism(); runs != want || int(recorded) != want {
		tc.fatal("the job runs with parallelism %d, and its record has %d; want %d", runs, recorded, want)
	}
	for _, name := range j.Nodes {
		a, err := tc.client(name).ListNodes(tc.t.Context(), &nodev1.ListNodesRequest{Own: true})
		if err != nil {
			tc.t.Fatal(err)
		}
		const state = 256 << 10 // less than the bound of one more subtask
		if more := int64(a.Nodes[0].UsedMemory) - tc.boundOf(want, len(j.Nodes)); more < 0 || more > state {
			tc.fatal("node %s has reserved %d bytes more than the bound of parallelism %d", name, more, want)
		}
	}
}

// TestTunerKeepsMemoryOfNodes changes the parallelism as the tuner does, while the leader or another node has memory
// for three subtasks only.
func TestTunerKeepsMemoryOfNodes(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for _, small := range []string{"a", "b"} {
		t.Run("small "+small, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) { testTunerKeepsMemoryOfNodes(t, small) })
		})
	}
}

func testTunerKeepsMemoryOfNodes(t *testing.T, small string) {
	tc := newCluster(t, "a", "b")
	tc.parallelism = 2
	limited := func(c *Config) {
		if c.Link.Name == small {
			c.Memory = tc.boundOf(3, 2)
		}
	}
	tc.start("a", limited)
	tc.start("b", limited)
	tc.awaitReady()
	flow := tc.nodes[tc.run("a", "x").Lead].job("x").ledEpoch().flow
	tune := func(n int) error { return flow.Move(t.Context(), actors.Change{Parallelism: n, IsTuned: true}) }

	for _, n := range []int{3, 1, 3} {
		if err := tune(n); err != nil {
			tc.fatal("tune to %d: %v", n, err)
		}
		tc.checkParallelism(n)
	}
	if err := tune(4); !errors.Is(err, actors.ErrNoMemory) || !strings.Contains(err.Error(), "node "+small+" has") {
		t.Errorf("tune to 4: %v", err)
	}
	tc.checkParallelism(3)
	_, err := tc.client("b").RescaleJob(t.Context(), &nodev1.RescaleJobRequest{Name: "x", Parallelism: 4})
	checkRefused(t, err, connect.CodeFailedPrecondition, "not enough memory", "node "+small+" has")
	tc.checkParallelism(3)

	// The job resumes within the same memory. With more of it, the rescale succeeds.
	for _, change := range []func(*Config){limited, nil} {
		tc.stop(small)
		tc.start(small, change)
		tc.awaitNodes("a", "a", "b")
		tc.checkParallelism(3)
	}
	tc.rescale("b", 4)
	tc.checkParallelism(4)
	tc.finish("a", "x")
}

// occupyQueue starts a change of job x that lasts until release is called.
func (tc *testCluster) occupyQueue(leader string) (release func()) {
	ctx, release := context.WithCancel(tc.t.Context())
	flow, begun := tc.nodes[leader].job("x").ledEpoch().flow, make(chan error, 2)
	go func() {
		begun <- flow.ChangeHosts(ctx, func(*actors.Changer) error {
			begun <- nil
			<-ctx.Done()
			return nil
		})
	}()
	if err := <-begun; err != nil {
		tc.t.Fatal(err)
	}
	return release
}

// letArrive returns when all requests have arrived where they wait, because virtual time passes only then.
func letArrive(t *testing.T) { env.Wait(t.Context(), 10*time.Millisecond) }

// TestLeaveGoesBeforeRescales lets the leader of a job leave, as on SIGTERM, while six rescales wait. It hands the job
// over first. The next leader carries out the last rescale, and the others learn that they are superseded.
func TestLeaveGoesBeforeRescales(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	virtual.Test(t, testLeaveGoesBeforeRescales)
}

func testLeaveGoesBeforeRescales(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	first := tc.run("a", "x")
	leader, other := tc.nodes[first.Lead], first.Nodes[2]
	flow, release := leader.job("x").ledEpoch().flow, tc.occupyQueue(first.Lead)

	var previous uint32
	answers := map[uint32]chan error{}
	for _, n := range []uint32{4, 5, 6, 7, 8, 9} {
		answer := make(chan error, 1)
		answers[n] = answer
		go func() {
			a, err := tc.client(other).RescaleJob(t.Context(), &nodev1.RescaleJobRequest{Name: "x", Parallelism: n})
			if err == nil {
				previous = a.Previous
			}
			answer <- err
		}()
		letArrive(t)
	}
	left := make(chan error, 1)
	go func() { left <- leader.Leave(t.Context()) }()
	tc.await("the job's nodes must change", func() (bool, any) { return leader.job("x").ledEpoch().needsChange(), nil })
	letArrive(t)
	release()

	if err := <-left; err != nil || flow.Parallelism() != 3 {
		tc.fatal("leave: %v; the old leader has rescaled the job to %d", err, flow.Parallelism())
	}
	tc.stop(first.Lead)
	for _, n := range slices.Sorted(maps.Keys(answers)) {
		err := <-answers[n]
		if n < 9 {
			checkRefused(t, err, connect.CodeFailedPrecondition, "superseded", fmt.Sprint("parallelism of ", n+1))
		} else if err != nil || previous != 3 {
			tc.fatal("the last rescale: %v, from %d", err, previous)
		}
	}
	if j := tc.jobX(other); j.Parallelism != 9 || j.Run != first.Run {
		t.Errorf("after the rescales: %v", j)
	}
	tc.finishAfter(other, 0)
}

// TestRescaleOutlivesLeader closes the leader of a job in good order while a rescale waits there. The node that was
// asked turns to the next leader, and the client gets its answer.
func TestRescaleOutlivesLeader(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	virtual.Test(t, testRescaleOutlivesLeader)
}

func testRescaleOutlivesLeader(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	first := tc.run("a", "x")
	defer tc.occupyQueue(first.Lead)()
	other, answer := first.Nodes[1], make(chan error, 1)
	go func() {
		answer <- errOf(tc.client(other).RescaleJob(t.Context(), &nodev1.RescaleJobRequest{Name: "x", Parallelism: 4}))
	}()
	letArrive(t)
	tc.stop(first.Lead)

	if err := <-answer; err != nil || tc.jobX(other).Parallelism != 4 {
		tc.fatal("rescale: %v; the job is %v", err, tc.jobX(other))
	}
	tc.finish(other, "x")
}
