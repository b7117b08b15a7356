package actors

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestHostClosesWhileRestoring closes a host, as on a node that is stopped, while its tasks read state from another
// host. This counts as the loss of a host and not as a failure of the flow, which resumes when the host is back.
func TestHostClosesWhileRestoring(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		var closing atomic.Bool
		out := newLedger[operator.Entry[int, int64]]()
		// With these owners of key groups, host-2 needs state that host-3 has.
		cfg := Config{Dir: t.TempDir(), Hosts: 3, Parallelism: 3, Assign: plan.Assign}
		r := runJob(t, cfg, countSlowly(out))
		time.Sleep(time.Second)
		r.end(true)

		cfg.Parallelism = 4 // so that state moves
		cfg.PrepareHost = func(context.Context, string) error {
			if closing.Load() {
				return errors.New("it is closing")
			}
			return nil
		}
		r = &running{Job: newJob(t, cfg, countSlowly(out)), t: t, stop: func() {}, done: make(chan struct{})}
		r.net().Hold("host-3", "host-2", true)
		go func() {
			defer close(r.done)
			r.err = r.Run(t.Context())
		}()
		time.Sleep(time.Second)
		closing.Store(true)
		i := slices.IndexFunc(r.others.hosts, func(h *host.Host) bool { return h.Name == "host-2" })
		if err := r.others.hosts[i].Close(); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Second)
		if s := r.Stats(); s.Phase != stats.Waiting || !strings.Contains(s.Failure, "closing") {
			t.Errorf("the job is in phase %v: %s, %v; want it to wait for the host", s.Phase, s.Failure, r.err)
		}
		r.net().Kill("host-2", errors.New("it has ended"))
		r.net().Hold("host-3", "host-2", false)
		r.others.hosts = slices.Delete(r.others.hosts, i, i+1)
		back := r.cfg
		back.Others = []string{"host-2"}
		if err := r.others.Open(r.Plan().Graph, back); err != nil {
			t.Fatal(err)
		}
		closing.Store(false)
		r.end(false)
		if n := len(out.all()); n != 900 {
			t.Errorf("got %d counts, want 900", n)
		}
	})
}

// TestWaitIsNoFailure has a host that is not ready at first. The job reports the wait only while it lasts, and then
// the failure before it, if there was one.
func TestWaitIsNoFailure(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		var ready atomic.Bool
		cfg := Config{Dir: t.TempDir(), Hosts: 2, Parallelism: 2}
		cfg.PrepareHost = func(context.Context, string) error {
			if !ready.Load() {
				return errors.New("it is not ready")
			}
			return nil
		}
		r := runJob(t, cfg, countSlowly(newLedger[operator.Entry[int, int64]]()))
		defer r.end(true)
		want := func(phase stats.Phase, failure string) {
			t.Helper()
			time.Sleep(1500 * time.Millisecond)
			s := r.Stats()
			if s.Phase != phase || !strings.Contains(s.Failure, failure) || failure == "" && s.Failure != "" {
				t.Errorf("got phase %v and failure %q, want %v and %q", s.Phase, s.Failure, phase, failure)
			}
		}

		want(stats.Waiting, "it is not ready")
		ready.Store(true)
		want(stats.Running, "")

		ready.Store(false)
		r.net().Cut("host-1", "host-2", errors.New("the cable is cut"))
		time.Sleep(time.Second)
		r.net().Join("host-1", "host-2")
		want(stats.Waiting, "it is not ready")
		ready.Store(true)
		want(stats.Running, "the cable is cut")
	})
}

// TestResumedFlowIsTriedAgain has a sink that cannot open at first. A new flow fails with the error. A flow that
// has run before restarts.
func TestResumedFlowIsTriedAgain(t *testing.T) {
	t.Parallel()
	for _, resumes := range []bool{false, true} {
		virtual.Test(t, func(t *testing.T) {
			tries := 0
			r := runJob(t, Config{Resumes: resumes}, func(g *dataflow.Graph) {
				src := &scripted{order: []string{"0"}, splits: map[string][]cue{"0": {{0, ev{N: 1}}}}}
				dataflow.Write(dataflow.Read(g, "in", src), "out", &awkward{ledger: newLedger[ev](), tries: &tries})
			})
			<-r.done
			r.halt()
			if (r.err == nil) != resumes || (tries == 1) == resumes {
				t.Errorf("resumes: %t: got %v after %d tries", resumes, r.err, tries)
			}
		})
	}
}

// awkward is a ledger that cannot be opened the first time.
type awkward struct {
	*ledger[ev]
	tries *int
}

func (a *awkward) Open(ctx context.Context, p operator.Place) (dataflow.Writer[ev], error) {
	*a.tries++
	if *a.tries == 1 {
		return nil, errors.New("not now")
	}
	return a.ledger.Open(ctx, p)
}
