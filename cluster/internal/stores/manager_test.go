package stores

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

const (
	running = nodev1.Job_STATE_RUNNING
	stopped = nodev1.Job_STATE_STOPPED
)

// TestReplicaLeavesDrainingNode drains the node with the replica of a running job. Its successor has the checkpoints
// from before and after.
func TestReplicaLeavesDrainingNode(t *testing.T) {
	inWorld(t, "a b c", func(w *world) {
		a, b, c := w.peer("a"), w.peer("b"), w.peer("c")
		s, _ := a.open()
		before := w.save(s, "")
		w.commit(running, 1, before, "a", "b", "c")
		stop := a.Replicate(s, jobName, 1)
		defer stop()
		w.settle("b has the replica", func() bool { return w.holders(s.ID()) == "b" })

		w.with(func() { b.draining = true })
		w.settle("only c gets the replica", func() bool {
			return w.holders(s.ID()) == "b c" && b.Stats().Received == 0 && a.Stats() == Stats{Wanted: 1}
		})
		after := w.save(s, "")
		stop()
		c.checkRestores(s.ID(), before)
		c.checkRestores(s.ID(), after)
	})
}

// TestNoNodeForReplica has a node without others, which says that it is not ready and why.
func TestNoNodeForReplica(t *testing.T) {
	inWorld(t, "a", func(w *world) {
		a := w.peer("a")
		s, _ := a.open()
		w.commit(running, 1, w.save(s, ""), "a")
		defer a.Replicate(s, jobName, 1)()
		if err := a.Ready(); !strings.Contains(fmt.Sprint(err), "has 0 of 1 replicas") || a.Stats().Missing != 1 {
			w.t.Errorf("got %v and %+v", err, a.Stats())
		}
		w.with(func() { w.met = append(w.met, "b") })
		w.start("b")
		w.settle("b has the replica", func() bool { return w.holders(s.ID()) == "b" })
	})
}

// TestIdleStateOutlivesDisks loses the owner of a stopped job's state, and then the node with its replica.
func TestIdleStateOutlivesDisks(t *testing.T) {
	inWorld(t, "a b c d", func(w *world) {
		s, closeStore := w.peer("a").open()
		store, id := s.ID(), w.save(s, "")
		closeStore()
		j := w.commit(stopped, 1, id, "a")
		w.settle("b has a replica", func() bool { return w.holders(store) == "b" })
		w.peer("a").close()
		w.settle("c has a replica", func() bool { return w.holders(store) == "b c" })
		w.peer("b").close()
		w.settle("d has a replica", func() bool { return w.holders(store) == "c d" })
		w.peer("c").close()

		d := w.peer("d")
		more, err := d.NodesWithState(j, 0, []string{"e"}, []string{"d", "e"})
		if err != nil || !slices.Equal(more, []string{"d"}) {
			w.t.Errorf("the next epoch needs %v, %v; want d", more, err)
		}
		w.must(d.FetchManifests(w.t.Context(), jobName))
		_, manifests, err := snapshot.ReadManifests(d.Dir(jobName, identity))
		if err != nil || !slices.Equal(checkpointIDs(manifests), []uint64{id}) {
			w.t.Errorf("the new leader has the checkpoints %d, %v", checkpointIDs(manifests), err)
		}
		d.checkRestores(store, id)

		w.must(d.Forget(jobName))
		if left := w.holders(store); left != "" {
			w.t.Errorf("%s has a replica of a forgotten job", left)
		}
	})
}

// TestOldReplicaIsDeleted lets a job go on without a node. Its replica goes when the job has a checkpoint without it.
func TestOldReplicaIsDeleted(t *testing.T) {
	virtual.SkipUnderRace(t) // it waits for a cleaning
	inWorld(t, "a b", func(w *world) {
		a, b := w.peer("a"), w.peer("b")
		old, _ := a.open()
		w.commit(running, 1, w.save(old, ""), "a", "b")
		stop := a.Replicate(old, jobName, 1)
		w.settle("b has the replica", func() bool { return w.holders(old.ID()) == "b" })
		stop()

		own, _ := b.open()
		w.commit(running, 2, 1, "b")
		last := b.lastCleaning
		w.settle("b has looked for old replicas", func() bool { return b.lastCleaning != last })
		if w.holders(old.ID()) != "b" {
			w.t.Fatal("the only copy of the latest checkpoint is gone")
		}
		w.save(own, "")
		w.commit(running, 2, w.save(own, ""), "b")
		w.settle("the replica is gone", func() bool { return w.holders(old.ID()) == "" })
	})
}

// TestSilentNode has a member that does not answer. No node takes the state of an idle job for safe.
func TestSilentNode(t *testing.T) {
	inWorld(t, "a b", func(w *world) {
		a, b := w.peer("a"), w.peer("b")
		s, closeStore := a.open()
		store, id := s.ID(), w.save(s, "")
		closeStore()
		w.commit(stopped, 1, id, "a")
		w.with(func() { b.handler = nil })

		_, silent := a.StateDirs(w.t.Context(), jobName)
		if want := "look through the state of jobs: ask node b: no answer"; fmt.Sprint(silent["b"]) != want {
			w.t.Errorf("got %v, want %s", silent, want)
		}
		if _, err := a.sendIdleJobs(a.State(), a.idleNodes()); !errors.Is(err, errSilent) {
			w.t.Errorf("the comparison says %v", err)
		}
		w.with(func() { b.handler = b.Handler() })
		w.settle("b has the replica", func() bool { return w.holders(store) == "b" })
	})
}

// TestSlowNode has a member that takes longer than the patience for everything. It must get its replica and answer
// requests after some tries.
func TestSlowNode(t *testing.T) {
	virtual.SkipUnderRace(t)
	inWorld(t, "a b", func(w *world) {
		a, b := w.peer("a"), w.peer("b")
		w.with(func() { b.slowness = a.config.Timeouts.Patience + time.Second })
		s, _ := a.open()
		w.commit(running, 1, w.save(s, ""), "a", "b")
		defer a.Replicate(s, jobName, 1)()
		w.settle("b has the replica", func() bool { return w.holders(s.ID()) == "b" })

		for i, want := range []bool{false, true} {
			if err := a.CheckDisks(w.t.Context(), []string{"b"}); (err == nil) != want {
				w.t.Errorf("request %d: got %v", i+1, err)
			}
		}
	})
}
