//go:build system

package bucket

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot/remote"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/test/kit/long"
)

var seeds = flag.Uint64("seeds", 0, "number of random stories; 0 for a few")

func stories() uint64 { return cmp.Or(*seeds, uint64(long.Cases(2, 2, 4))) }

// unreliable makes requests take time, fail, and lose their answers.
func (w *world) unreliable(seed uint64) {
	var mu sync.Mutex
	r := rand.New(rand.NewPCG(seed, 1))
	hook := func(ctx context.Context, _ blobtest.Op, _ string) error {
		mu.Lock()
		delay, fails := time.Duration(r.IntN(100))*time.Millisecond, r.IntN(20) == 0
		if r.IntN(30) == 0 {
			delay *= 30
		}
		mu.Unlock()
		select {
		case <-time.After(delay):
		case <-ctx.Done():
		}
		if fails {
			return errAway
		}
		return nil
	}
	w.bucket.Before(hook)
	w.bucket.After(hook)
}

// TestBucketSurvivesDisks starts one process after the other, on a new disk or on that of any earlier one. The process
// before is killed, stopped, or left running.
func TestBucketSurvivesDisks(t *testing.T) {
	for seed := range stories() {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			simulate(t, func(w *world) {
				r := rand.New(rand.NewPCG(seed, 0))
				w.total, w.config.Retain = 5000, 1+r.IntN(3)
				w.unreliable(seed)
				var all []*process
				for range 12 {
					dir := ""
					if len(all) > 0 && r.IntN(2) == 0 {
						before := all[len(all)-1-r.IntN(min(3, len(all)))]
						for _, p := range all {
							if p.dir == before.dir {
								p.kill()
							}
						}
						dir = before.dir
					}
					p := w.start(dir, func(c *actors.Config) { c.Parallelism = 1 + r.IntN(3) })
					all = append(all, p)
					<-time.After(time.Duration(r.IntN(7000)) * time.Millisecond)
					switch r.IntN(4) {
					case 0:
						p.kill()
					case 1:
						p.stop()
					}
				}
				for _, p := range all {
					p.kill()
					if isUnexpected(p.err) {
						w.t.Errorf("a process has failed: %v", p.err)
					}
				}
				w.start("").finish()
				w.checkExact()
			})
		})
	}
}

// isUnexpected reports whether a process that was killed or replaced has failed for another reason. Two first processes
// may begin with different identities, of which the bucket keeps one.
func isUnexpected(err error) bool {
	return err != nil && !errors.Is(err, actors.ErrCanceled) && !errors.Is(err, actors.ErrUnfinished) &&
		!errors.Is(err, remote.ErrFenced) && !errors.Is(err, remote.ErrContended) && !errors.Is(err, errAway) &&
		!strings.Contains(err.Error(), "there is no transaction")
}

// TestOldWriterStops holds each request of a checkpoint back while a second process takes the bucket over.
func TestOldWriterStops(t *testing.T) {
	for _, held := range []string{"put packs/", "put checkpoints/", "list owners/", "delete "} {
		t.Run(held, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.config.Retain = 1
				first := w.start("").checkpoints(3)
				arrived, release := make(chan bool), make(chan bool)
				w.bucket.Before(func(_ context.Context, op blobtest.Op, name string) error {
					if strings.HasPrefix(string(op)+" "+name, held) {
						w.bucket.Before(nil)
						close(arrived)
						<-release
					}
					return nil
				})
				<-arrived
				second := w.start("").checkpoints(2)
				close(release)
				if err := first.wait(); !errors.Is(err, remote.ErrFenced) || first.Stats().Attempt != 1 {
					w.t.Errorf("got %v in attempt %d, want %v", err, first.Stats().Attempt, remote.ErrFenced)
				}
				second.kill()
				w.start("").finish()
				w.checkExact()
			})
		})
	}
}

// TestLateHead lets the head of a killed process arrive after its successor has aborted the transactions.
func TestLateHead(t *testing.T) {
	simulate(t, func(w *world) {
		first := w.start("").checkpoints(3)
		late := make(chan string)
		w.bucket.After(func(ctx context.Context, op blobtest.Op, name string) error {
			if op == blobtest.Put && strings.HasPrefix(name, "checkpoints/") {
				w.bucket.After(nil)
				late <- name
				<-ctx.Done()
			}
			return nil
		})
		name := <-late
		objects := w.bucket.Objects()
		w.bucket.Set(name, nil)
		first.kill()

		second := w.start("")
		second.await("its start", func(s *stats.Job) bool { return s.Phase == stats.Running })
		second.kill()
		for name, content := range objects {
			w.bucket.Set(name, content)
		}
		w.start(first.dir).finish() // it has that checkpoint, too
		w.checkExact()
	})
}

func TestTwoFirstProcesses(t *testing.T) {
	simulate(t, func(w *world) {
		w.bucket.After(func(context.Context, blobtest.Op, string) error {
			<-time.After(time.Millisecond) // both go in step
			return nil
		})
		a, b := w.start(""), w.start("")
		if errA, errB := a.wait(), b.wait(); (errA == nil) == (errB == nil) {
			w.t.Errorf("got %v and %v, want one to finish", errA, errB)
		}
		w.checkExact()
	})
}

func TestOutage(t *testing.T) {
	for name, hook := range map[string]blobtest.Hook{"away": away, "frozen": frozen} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.total, w.expiry = 10_000, 15*time.Minute
				p := w.start("").checkpoints(2)
				w.bucket.Before(hook)
				before, written := p.Stats(), len(w.out.Values())
				<-time.After(time.Minute)

				s := p.Stats()
				h := s.Why().Checkpoint
				if h == nil || !strings.Contains(h.Why, url) || !strings.Contains(s.Trouble, url) {
					w.t.Errorf("why gives %+v and the trouble is %q, want the bucket", h, s.Trouble)
				}
				if read := s.Total().Read - before.Total().Read; read < 5000 || len(w.out.Values()) != written {
					w.t.Errorf("%d records were read and %d committed meanwhile", read, len(w.out.Values())-written)
				}
				w.bucket.Before(nil) // a frozen request stays so
				p.finish()
				if s := p.Stats(); s.Restarts() != 0 || s.Checkpoints.Failed != 0 || s.Trouble != "" {
					w.t.Errorf("%d restarts, checkpoints %+v, trouble %q", s.Restarts(), s.Checkpoints, s.Trouble)
				}
				w.checkExact()
			})
		})
	}
}

// TestOutageOutlastsTransactions checks that no checkpoint becomes durable whose transactions may have expired.
func TestOutageOutlastsTransactions(t *testing.T) {
	simulate(t, func(w *world) {
		w.total, w.expiry = 5000, 40*time.Second
		p := w.start("").checkpoints(2)
		w.bucket.Before(away)
		last := p.Stats().Checkpoints.Last.ID
		<-time.After(2 * time.Minute)
		kept := p.Store().List()
		if s := p.Stats(); s.Restarts() != 1 || s.Phase != stats.Waiting || kept[len(kept)-1].ID != last {
			w.t.Errorf("%d restarts, phase %s, checkpoints %+v; want a wait at %d", s.Restarts(), s.Phase, kept, last)
		}
		w.bucket.Before(nil)
		p.finish()
		w.checkExact()
	})
}

func TestStopDuringOutage(t *testing.T) {
	simulate(t, func(w *world) {
		p := w.start("").checkpoints(2)
		w.bucket.Before(away)
		p.stop()
		p.refuses("final checkpoint", url, "connection refused")

		w.bucket.Before(frozen)
		p = w.start(p.dir)
		<-time.After(time.Second)
		p.halt()
		w.bucket.Before(nil)
		w.start("").finish()
		w.checkExact()
	})
}

// TestBucketIsEmptied deletes all objects under a running flow.
func TestBucketIsEmptied(t *testing.T) {
	simulate(t, func(w *world) {
		p := w.start("").checkpoints(3)
		for name := range w.bucket.Objects() {
			w.bucket.Set(name, nil)
		}
		p.checkpoints(2).kill()
		w.start("").finish()
		w.checkExact()
	})
}
