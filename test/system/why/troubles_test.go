//go:build system

package why

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A reporter is a feed that passes its site to a function.
type reporter struct {
	feed
	start func(operator.Site)
}

func (r reporter) Start(_ context.Context, site operator.Site) error {
	r.start(site)
	return nil
}

// observeReporter observes a flow on two hosts whose source has a few clicks.
func observeReporter(t *testing.T, d time.Duration, start func(operator.Site)) (stats.Job, []stats.Finding, string) {
	cfg := newConfig(actors.Config{Dir: t.TempDir(), Hosts: 2, Parallelism: 2, StoreBytes: 16 << 20})
	return observe(t, cfg, d, false, func(s scene) {
		write(s, dataflow.Read(s.Graph, "clicks", reporter{feed{west, westEnds}, start}))
	})
}

func wantAge(t *testing.T, s stats.Job, least, most time.Duration) {
	t.Helper()
	if age, known := s.ResultAge(); !known || age < least || age > most {
		t.Errorf("the age of the results is %v (known: %t), want %v to %v", age, known, least, most)
	}
}

// TestTroubleComesAndGoes has two reports of one trouble on each host, of which one is ended twice.
func TestTroubleComesAndGoes(t *testing.T) {
	start := func(site operator.Site) {
		time.AfterFunc(10*time.Second, site.Trouble("the key is old", "renew it"))
		end := site.Trouble("the key is old", "renew it")
		end()
		end()
	}
	virtual.Test(t, func(t *testing.T) {
		s, found, log := observeReporter(t, 8*time.Second, start)
		want := stats.Words{
			Title: `the source "clicks" needs attention`, Evidence: "the key is old (for 8s so far)",
			Remedy: "renew it",
		}
		if len(found) != 1 || found[0].Severity != stats.Warning || s.Words(found[0]) != want {
			t.Errorf("got %+v, want the one warning %+v", found, want)
		}
		if strings.Count(log, "the key is old; renew it") != 2 || s.Trouble != "" {
			t.Errorf("want a job that is ready, and a line for each host; got %q and:\n%s", s.Trouble, log)
		}

		s, found, _ = observeReporter(t, 14*time.Second, start)
		wantNone(t, s, found)
		wantAge(t, s, 0, 0)
		if s.Commits.Records != 3 {
			t.Errorf("%d records are counted as committed, want 3", s.Commits.Records)
		}
	})
}

func TestOwnRemedies(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s, found, log := observeReporter(t, 9*time.Second, func(site operator.Site) {
			site.WaitFor("a door", "open it")
		})
		wantFirst(t, s, found, log, stats.Outage, "waits for a door", "open it")
		wantAge(t, s, 9*time.Second, 9*time.Second)

		s, found, log = observeReporter(t, 9*time.Second, func(site operator.Site) {
			time.AfterFunc(2*time.Second, func() { site.LeaveOut("torn", 3, "use tape") })
		})
		wantFirst(t, s, found, log, stats.Dropped, `counted 6 as "torn"`, "use tape")
	})
}

func TestGrowingLag(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s, found, log := observeReporter(t, 30*time.Second, func(site operator.Site) {
			began := time.Now()
			site.Gauge("lag_seconds", func() float64 { return time.Since(began).Seconds() / 2 }) // hosts add up
		})
		wantFirst(t, s, found, log, stats.GrowingLag, `the lag of "clicks"`)
		wantAge(t, s, 29*time.Second, 30*time.Second)
	})
}

// A stuckSink does not commit, and does not say why.
type stuckSink struct {
	dataflow.Sink[int]
	over <-chan struct{}
}

func (stuckSink) Transactional() bool { return true }

func (s stuckSink) Commit(context.Context, []byte) error {
	<-s.over
	return nil
}

// TestStuckCommit has its first output after one second.
func TestStuckCommit(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s, found, _ := observe(t, newConfig(actors.Config{Dir: t.TempDir()}), 30*time.Second, false, func(s scene) {
			zeros := dataflow.Map(s.read("clicks", feed{east, nil}), "zero", func(click) int { return 0 })
			dataflow.Write(zeros, "out", stuckSink{s.out.Sink(), s.over})
		})
		wantAge(t, s, 28*time.Second, 29*time.Second)
		if len(found) == 0 || s.Total().Written < 25 || s.Commits.Records != 0 || s.Commits.Rate != 0 {
			t.Errorf("got %+v, %d written and %+v; want a finding and no commit", found, s.Total().Written, s.Commits)
		}
	})
}

// TestDeletedStateDirectory wants the cause at the next checkpoint.
func TestDeletedStateDirectory(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cfg := newConfig(actors.Config{Dir: t.TempDir()})
		time.AfterFunc(6*time.Second, func() { _ = os.RemoveAll(cfg.Dir) })
		s, found, _ := observe(t, cfg, 8500*time.Millisecond, false, func(s scene) {
			write(s, s.read("clicks", feed{east, nil}))
		})
		if len(found) == 0 || !strings.Contains(s.Words(found[0]).Evidence, "it was removed") {
			t.Errorf("got %+v", found)
		}
	})
}

// A lockedSink does not recover.
type lockedSink struct {
	stuckSink
	site operator.Site
}

func (s *lockedSink) Start(_ context.Context, site operator.Site) error {
	s.site = site
	return nil
}

func (s *lockedSink) Recover(context.Context, operator.Recovery) error {
	defer s.site.WaitFor("a door", "open it")()
	<-s.over
	return nil
}

func TestWaitAtStart(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s, found, log := observe(t, newConfig(actors.Config{Dir: t.TempDir()}), 9*time.Second, false, func(s scene) {
			sink := &lockedSink{stuckSink: stuckSink{s.out.Sink(), s.over}}
			dataflow.Write(zerosOf(s.read("clicks", feed{east, nil})), "out", sink)
		})
		wantFirst(t, s, found, log, stats.StepWaits, "waits for a door", "open it")
		if _, known := s.ResultAge(); known || !s.IsAlone || strings.Contains(log, "nodes") {
			t.Errorf("want a single process without results, and no word of nodes in:\n%s", log)
		}
	})
}
