package sql_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/test/kit/virtual"
)

const clockSchema = "CREATE TABLE t (id int PRIMARY KEY, at timestamptz) WITH (connector = 'mem');\n"

func in(d time.Duration) string { return time.Now().Add(d).UTC().Format(time.RFC3339Nano) }

// TestRowsLeaveByTheClock runs in virtual time. A row that crosses its bound starts a commit, and nothing else does.
func TestRowsLeaveByTheClock(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		script := clockSchema + sinkOf("fresh", "SELECT id FROM t WHERE at > now() - interval '1 min'")
		w := newWorld(t)
		w.cfg.CommitGap, w.cfg.CheckpointInterval = time.Millisecond, 7*time.Second
		w.cfg.SkipUnchanged = true
		w.add("t", "1|"+in(0), "2|"+in(-time.Hour), "3|"+in(time.Minute), "4|NULL", "5|infinity")
		leaves := time.Now().Add(time.Minute)
		w.start(script)
		w.expect("fresh", "1", "3", "5")

		time.Sleep(30 * time.Second)
		saved := w.job.Stats().Checkpoints.Last.ID
		time.Sleep(time.Until(leaves) - time.Millisecond)
		w.compare("fresh", "1", "3", "5")
		if id := w.job.Stats().Checkpoints.Last.ID; id != saved || id == 0 {
			t.Errorf("the idle job has saved checkpoint %d after %d", id, saved)
		}
		time.Sleep(1100 * time.Millisecond) // an idle job looks at its timers once a second
		w.compare("fresh", "3", "5")

		w.kill()
		time.Sleep(365 * 24 * time.Hour)
		w.start(script)
		time.Sleep(2 * time.Second)
		w.compare("fresh", "5")
		w.must(w.end())
	})
}

// TestClockIsSetBack starts a job with a wrong date, and then with the right one.
func TestClockIsSetBack(t *testing.T) {
	script := clockSchema + sinkOf("fresh", "SELECT id FROM t WHERE at > current_date - 7")
	var earlier *world
	dir := t.TempDir()
	for _, ahead := range []time.Duration{1000 * time.Hour, 0} {
		t.Run(fmt.Sprint(ahead), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				w.cfg.Dir = dir
				w.add("t", "1|"+in(0))
				var want []string
				if earlier != nil {
					w.prepared, want = slices.Clone(earlier.prepared), []string{"1"}
				}
				time.Sleep(ahead)
				w.start(script)
				time.Sleep(time.Second)
				w.expect("fresh", want...)
				earlier = w
				w.kill()
				time.Sleep(time.Minute) // for the goroutines of the actor system
			})
		})
	}
}

// TestClockComesAndGoes deploys a query with the clock, and rolls back.
func TestClockComesAndGoes(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.add("t", "1|"+in(0), "2|"+in(-100*time.Hour))
	for i, where := range []string{"true", "at > current_date - 2", "true"} {
		w.clear("n")
		w.add("t", fmt.Sprint(10+i, "|NULL"))
		w.start(clockSchema + "CREATE TABLE n WITH (connector = 'mem', key = 'id') AS " +
			"SELECT id FROM t WHERE id < 10 AND " + where)
		w.expect("n", []string{"1", "2"}[:2-i%2]...)
		w.stop()
		w.must(w.wait())
	}
}
