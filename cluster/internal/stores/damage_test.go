package stores

import (
	"context"
	"net/http"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/test/kit/rot"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestDrainWaitsForRepair drains the node with the only good copy of a savepoint. Its replica must stay connected until
// the owner has got the savepoint back, and has sent it to another node.
func TestDrainWaitsForRepair(t *testing.T) {
	inWorld(t, "a b c", func(w *world) {
		a, b, c := w.peer("a"), w.peer("b"), w.peer("c")
		s, closeStore := a.open()
		old := w.save(s, "")
		closeStore()
		s, _ = a.open()
		w.commit(running, 1, w.save(s, ""), "a", "b", "c")
		stop := a.Replicate(s, jobName, 1)
		defer stop()
		w.settle("b has the replica", func() bool { return w.holders(s.ID()) == "b" })

		w.must(s.Collect(w.t.Context())) // which drops the table from memory
		rot.FlipText(w.t, a.Dir(jobName, identity), content(old))
		w.with(func() { b.draining = true })
		for a.Ready() == nil {
			a.Review(a.State())
			time.Sleep(10 * time.Millisecond)
		}
		if w.holders(s.ID()) != "b" || b.Stats().Received != 1 {
			w.t.Errorf("before the repair, %q have replicas, and b has %+v", w.holders(s.ID()), b.Stats())
		}

		w.must(s.Repair(w.t.Context()))
		w.settle("only c gets the replica", func() bool {
			return w.holders(s.ID()) == "b c" && b.Stats().Received == 0
		})
		stop()
		c.checkRestores(s.ID(), old)
	})
}

// stopJob returns the directory and the savepoint of a job that node a has run, once b has its replica.
func stopJob(w *world) (store string, id uint64) {
	s, closeStore := w.peer("a").open()
	store, id = s.ID(), w.save(s, "")
	closeStore()
	w.commit(stopped, 1, id, "a")
	w.settle("b has a replica, and no connection", func() bool {
		return w.holders(store) == "b" && w.peer("b").Stats().Received == 0
	})
	return store, id
}

// TestIdleStateHeals damages the two copies of a stopped job in turns. Nothing but the scrub can notice that.
func TestIdleStateHeals(t *testing.T) {
	virtual.SkipUnderRace(t)
	defer snapshot.ScrubPeriod.Set(time.Second)()
	inWorld(t, "a b", func(w *world) {
		a, b := w.peer("a"), w.peer("b")
		store, id := stopJob(w)
		for _, damage := range []func(dir string){
			func(dir string) { rot.FlipText(w.t, dir, content(id)) },
			func(dir string) { rot.Remove(w.t, filepath.Join(dir, "volume-*")) },
		} {
			for _, dir := range []string{a.Dir(jobName, identity), b.local.Replicas(identity)[0].Dir} {
				damage(dir)
				w.settle(dir+" is whole again", func() bool {
					return snapshot.ScrubDir(context.Background(), dir, nil, snapshot.FullSpeed) == nil
				})
			}
		}
		b.checkRestores(store, id)
	})
}

// TestSettledJobIsNotCompared counts the requests of a comparison, such as the one at the end of any other job.
func TestSettledJobIsNotCompared(t *testing.T) {
	inWorld(t, "a b", func(w *world) {
		a, b := w.peer("a"), w.peer("b")
		stopJob(w)
		var requests atomic.Int64
		w.with(func() {
			h := b.handler
			b.handler = http.HandlerFunc(func(to http.ResponseWriter, q *http.Request) {
				requests.Add(1)
				h.ServeHTTP(to, q)
			})
		})
		for want, draining := range []bool{false, true} {
			w.with(func() { b.draining = draining })
			_, _ = a.sendIdleJobs(a.State(), a.idleNodes())
			if got := requests.Load(); got != int64(want) {
				w.t.Errorf("after %d changes of the nodes: got %d requests", want, got)
			}
		}
	})
}
