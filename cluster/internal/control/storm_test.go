package control

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/hashicorp/raft"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

var storms = flag.Uint64("storms", 2, "how many seeds TestStorm tries")

// TestStorm has three servers and a follower compete for a job while they are killed and cut off, and lose their disks.
// A completed checkpoint stays, and no other node has completed it as well.
func TestStorm(t *testing.T) {
	long.Gate(t)
	for seed := range *storms {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) { storm(t, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

func storm(t *testing.T, r *rand.Rand) {
	w, names := three(t), []string{"a", "b", "c", "worker"}
	w.start("worker", 0, false)
	w.leader(0)
	w.apply("a", put("job", "", 1, 1, "a"))
	j := &journal{runs: map[uint64]uint64{}}
	var working sync.WaitGroup
	for _, c := range w.nodes {
		working.Go(func() { j.lead(c) })
	}
	for range 20 {
		name := names[r.IntN(4)]
		switch c := w.nodes[name]; {
		case c == nil:
			c = w.start(name, 3, name != "worker")
			working.Go(func() { j.lead(c) })
		case len(w.nodes) == 4 && r.IntN(4) == 0:
			w.deleteDisk(name)
		case r.IntN(3) == 0:
			w.kill(name)
		case r.IntN(2) == 0:
			w.partition(name)
		default:
			w.partition()
		}
		w.exchangeNodes()
		<-time.After(time.Duration(r.IntN(3000)) * time.Millisecond)
	}
	w.partition()
	for _, name := range names {
		if w.nodes[name] == nil {
			w.start(name, 3, name != "worker")
		}
	}
	w.apply(w.leader(0), job("the end"))
	for _, name := range names {
		w.await("agreement", func() bool { return proto.Equal(w.nodes["a"].State(), w.nodes[name].State()) })
	}
	last := LatestCheckpoint(w.nodes["a"].State().Jobs["job"]).GetId()
	for name := range w.nodes {
		w.kill(name)
	}
	working.Wait()
	j.check(t, last)
}

// deleteDisk deletes a node's disk as soon as the others have all log entries. Three servers do not survive two lost
// disks.
func (w *testCluster) deleteDisk(name string) {
	w.partition()
	for of, c := range w.nodes {
		w.await("vote of node "+of, func() bool {
			return slices.ContainsFunc(w.nodes[w.leader(0)].raft.GetConfiguration().Configuration().Servers,
				func(s raft.Server) bool { return string(s.ID) == c.id && c.Server == (s.Suffrage == raft.Voter) })
		})
	}
	w.kill(name)
	if err := os.RemoveAll(w.dir(name)); err != nil {
		w.t.Fatal(err)
	}
}

// journal records which epochs have completed checkpoints.
type journal struct {
	mu    sync.Mutex
	runs  map[uint64]uint64 // by the checkpoint that the epoch has completed
	twice []uint64          // checkpoints that two epochs have completed
}

// lead makes a node take the job over from time to time, and complete checkpoints while it believes that it leads.
func (j *journal) lead(c *Control) {
	for c.ctx.Err() == nil {
		<-time.After(200 * time.Millisecond)
		job := c.State().Jobs["job"]
		run, next := job.GetJob().GetRun(), LatestCheckpoint(job).GetId()+1
		leads := job.GetJob().GetLead() == c.Name
		if !leads {
			<-time.After(time.Second)
		}
		ctx, cancel := context.WithTimeout(c.ctx, time.Second)
		if !leads {
			_ = c.Apply(ctx, start("job", run, c.Name))
		} else if c.Apply(ctx, complete("job", run, next)) == nil {
			j.note(run, next)
		}
		cancel()
	}
}

func (j *journal) note(run, checkpoint uint64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if before, ok := j.runs[checkpoint]; ok && before != run {
		j.twice = append(j.twice, checkpoint)
	}
	j.runs[checkpoint] = run
}

func (j *journal) check(t *testing.T, last uint64) {
	run := uint64(0)
	for _, checkpoint := range slices.Sorted(maps.Keys(j.runs)) {
		if j.runs[checkpoint] < run || checkpoint > last {
			t.Errorf("epoch %d has completed checkpoint %d, after epoch %d; the last is %d", j.runs[checkpoint],
				checkpoint, run, last)
		}
		run = j.runs[checkpoint]
	}
	if len(j.twice) > 0 {
		t.Errorf("two epochs have completed checkpoints %v", j.twice)
	}
	t.Logf("%d checkpoints, the last of epoch %d", len(j.runs), run)
}
