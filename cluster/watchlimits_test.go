package cluster_test

import (
	"bufio"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// counted returns a counter of the step ring.
func counted(t *testing.T, metrics prometheus.Gatherer, name string) (n float64) {
	families, err := metrics.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.Metric {
			for _, label := range m.Label {
				if f.GetName() == "flyball_step_events_total" && label.GetValue() == name {
					n += m.Counter.GetValue()
				}
			}
		}
	}
	return n
}

func TestSlowWatcherIsCutOff(t *testing.T) {
	for behind, p := range map[string]ring{
		"MiB behind": {Keys: 10, Records: -1, Rate: 100, Padding: 50_000, IsListable: true},
		"30s behind": {Keys: 10, Records: -1, Rate: 12, IsListable: true},
	} {
		virtual.Test(t, func(t *testing.T) {
			metrics := prometheus.NewRegistry()
			job, _ := startFlow(t, rings, p, cluster.Config{Registerer: metrics})
			stalled := linesOf(t, job.Handler(), "/watch/ring")
			stalledGo, end := iter.Pull2(watchRing(t, job))
			defer end()
			stalledGo()

			quick := &ringCopy{ring: p, t: t}
			if err := quick.follow(watchRing(t, job), 400); err != nil || quick.starts != 1 {
				t.Fatalf("the quick client has started %d times, error %v", quick.starts, err)
			}
			if e := lastEvent(t, stalled); e.Code != "resource_exhausted" || !strings.Contains(e.Error, behind) {
				t.Errorf("the stalled client got %+v, want %q", e, behind)
			}
			var err error
			for err == nil {
				_, err, _ = stalledGo()
			}
			if n := counted(t, metrics, "slow watchers"); !errors.Is(err, cluster.ErrWatchLimit) || n != 2 {
				t.Errorf("%v slow watchers are counted, and the loop ends with %v", n, err)
			}
			if err := firstError(watchRing(t, job)); err != nil {
				t.Errorf("connect again: %v", err)
			}
		})
	}
}

// fillWithWatchers watches keys until the job refuses, and returns the functions that end the streams.
func fillWithWatchers(t *testing.T, job *cluster.Job) (ends []func()) {
	for key := int64(0); ; key++ {
		next, end := iter.Pull2(job.WatchKey[int64, ringRow](t.Context(), "ring", key))
		t.Cleanup(end)
		if _, err, _ := next(); err != nil {
			checkError(t, err, fmt.Sprintf("the job has memory for %d; close some", key))
			return ends
		}
		ends = append(ends, end)
	}
}

func TestNumberOfWatchers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p, metrics := ring{Keys: 10, Records: -1, Rate: 10}, prometheus.NewRegistry()
		job, _ := startFlow(t, rings, p, cluster.Config{Memory: 110 << 20, Parallelism: 1, Registerer: metrics})
		few := fillWithWatchers(t, job)
		if w := ask(job.Handler(), "GET /watch/ring/1"); w.Code != http.StatusTooManyRequests {
			t.Errorf("got %d %s", w.Code, w.Body)
		}
		few[0]()
		err := firstError(job.WatchKey[int64, ringRow](t.Context(), "ring", 1))
		if n := counted(t, metrics, "refused watchers"); err != nil || n != 2 {
			t.Errorf("%v refusals are counted; after one has closed: %v", n, err)
		}

		job, _ = startFlow(t, rings, p, cluster.Config{Memory: 1 << 30})
		if many := fillWithWatchers(t, job); len(many) != 1462 || len(few) > 500 {
			t.Errorf("the job takes %d watchers, and %d with more memory", len(few), len(many))
		}
	})
}

// Each commit here has more changes than the job has memory for.
func TestWatchOfLargeCommits(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p, metrics := ring{Keys: 600, Records: -1, Rate: 600, Padding: 2000, IsListable: true}, prometheus.NewRegistry()
		job, _ := startFlow(t, rings, p, cluster.Config{
			Memory: 110 << 20, Parallelism: 1, Interval: time.Second, Registerer: metrics,
		})
		if err := (&ringCopy{ring: p, t: t}).follow(watchRing(t, job), p.Keys); err != nil {
			t.Fatal(err)
		}
		keyStarts := make(chan int)
		go func() {
			starts, updates := 0, 0
			for u := range job.WatchKey[int64, ringRow](t.Context(), "ring", 1) {
				updates++
				if u.Start {
					starts++
				}
				if updates == 4 {
					break
				}
			}
			keyStarts <- starts
		}()

		quick := &ringCopy{ring: p, t: t}
		if err := quick.follow(watchRing(t, job), 4*p.Keys); err != nil || quick.marks < 3 {
			t.Errorf("a quick client has got %d marks, error %v", quick.marks, err)
		}
		slow := &ringCopy{ring: p, t: t}
		err := slow.follow(slowly(watchRing(t, job), 100*time.Millisecond, true), 0)
		checkError(t, err, "watch single keys, commit more often")
		if starts, n := <-keyStarts, counted(t, metrics, "restarted watchers"); starts != 1 || n < 4 {
			t.Errorf("the stream of a key has started %d times, and %v restarts are counted", starts, n)
		}

		for _, c := range []cluster.Config{{Memory: 110 << 20}, {Memory: 512 << 20, Interval: time.Second}} {
			c.Parallelism = 1
			job, stop := startFlow(t, rings, p, c)
			remedied := &ringCopy{ring: p, t: t}
			if err := remedied.follow(watchRing(t, job), 4*p.Keys); err != nil || remedied.starts != 1 {
				t.Errorf("with %d bytes and an interval of %v: %d starts, error %v", c.Memory, c.Interval,
					remedied.starts, err)
			}
			stop()
		}
	})
}

func TestStalledClientsOfLargeRows(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p, metrics := ring{Keys: 3, Records: -1, Rate: 0.1, Padding: 1 << 20, IsListable: true}, prometheus.NewRegistry()
		job, _ := startFlow(t, rings, p, cluster.Config{Registerer: metrics})
		if err := (&ringCopy{ring: p, t: t}).follow(watchRing(t, job), 1); err != nil {
			t.Fatal(err)
		}
		var stalled []*bufio.Scanner
		for range 20 {
			lines := linesOf(t, job.Handler(), "/watch/ring/1?once")
			lines.Scan() // the stream is open
			stalled = append(stalled, lines)
		}
		synctest.Wait()

		refused := 0
		for _, lines := range stalled {
			if e := lastEvent(t, lines); e.Commit == 0 {
				checkError(t, errors.New(e.Error), "a row of 1.0 MiB does not fit")
				refused++
			}
		}
		if n := counted(t, metrics, "refused watchers"); refused != 15 || n != 15 { // 16 MiB hold 5 rows three times
			t.Errorf("%d clients are refused, and %v are counted", refused, n)
		}
		if e := lastEvent(t, linesOf(t, job.Handler(), "/watch/ring?once")); e.Commit == 0 {
			t.Errorf("connect again later: %s", e.Error)
		}
	})
}

// Each change here takes more memory than all unread ones may.
func TestQuickClientsOfHugeRow(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := ring{Keys: 1, Records: -1, Rate: 1, Padding: 9 << 20, IsListable: true}
		job, _ := startFlow(t, rings, p, cluster.Config{})
		key := &ringCopy{ring: p, t: t}
		if err := key.follow(job.WatchKey[int64, ringRow](t.Context(), "ring", 0), 3); err != nil || key.starts != 1 {
			t.Errorf("%d starts, error %v", key.starts, err)
		}
		if err := (&ringCopy{ring: p, t: t}).follow(watchRing(t, job), 6); err != nil {
			t.Error(err)
		}
	})
}
