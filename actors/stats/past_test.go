package stats

import (
	"strings"
	"testing"
	"time"
)

// A timeline shows the stats of a healthy job, with changes, to a tracker and to the log each second.
type timeline struct {
	Job
	tracker Tracker
	news    News
	now     time.Time
	log     []string
}

func newTimeline() *timeline {
	l := &timeline{Job: flowStats(func(s *Job) { readOnly(s, 0) }), now: time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)}
	l.Phase, l.Counters, l.Tasks[1].Received = Running, map[CounterKey]int64{}, []int64{0, 0}
	l.pass(time.Second, nil)
	return l
}

func (l *timeline) pass(d time.Duration, each func()) {
	for range d / time.Second {
		l.now = l.now.Add(time.Second)
		if each != nil {
			each()
		}
		l.tracker.Observe(l.now, &l.Job)
		came, gone := l.news.Update(l.Job)
		for _, n := range came {
			l.log = append(l.log, "+"+string(n.Cause))
		}
		for _, n := range gone {
			l.log = append(l.log, "-"+string(n.Cause))
		}
	}
}

func (l *timeline) want(t *testing.T, sentence string, says ...string) {
	t.Helper()
	j := l.Judge(Record{})
	if got := l.Sentence("j", j); got != "Job j "+sentence+"." {
		t.Fatalf("at %v: got %q, want %q", l.now, got, sentence)
	}
	for _, text := range says {
		if w := l.Words(j.Findings[0]); !strings.Contains(w.Evidence+w.Remedy, text) {
			t.Errorf("at %v: got %+v, want %q", l.now, w, text)
		}
	}
}

// A source also counts input as unlisted that it reads a second time.
func TestUnlistedInputIsNotCalledLost(t *testing.T) {
	l := newTimeline()
	l.Declare([]LeftOut{{"count", Unlisted, "a look at the log"}})
	l.Counters[CounterKey{"count", Unlisted}] = 1
	l.pass(time.Minute, nil)
	l.want(t, `keeps up, but "count" has input that needs attention`, "a look at the log")
}

func TestDropsFade(t *testing.T) {
	l, key := newTimeline(), CounterKey{"count", "late"}
	l.Counters[key] = 3
	l.pass(10*time.Minute, nil)
	l.Counters[key]++
	l.pass(6*time.Minute, nil)
	l.want(t, `keeps up, but records have come too late for "count"`, "counted 1 as", "5m59s ago, at 12:10:02 UTC",
		"tap -dropped")
	l.pass(10*time.Minute, nil)
	l.want(t, "keeps up")
	if got := strings.Join(l.log, " "); got != "+dropped -dropped" {
		t.Errorf("the log has %q", got)
	}
}

func TestRestartsRecurAndFade(t *testing.T) {
	l := newTimeline()
	l.Failure, l.LastFailure = "bad record 4711", &Failure{Step: "score", Cause: "bad record …"}
	for range 3 {
		l.want(t, "keeps up")
		l.Restarted++
		l.pass(4*time.Minute, nil)
	}
	l.want(t, "keeps up, but it has restarted 3 times within 15m", "3m59s ago", "bad record …")
	l.pass(4*time.Minute, nil)
	l.want(t, "keeps up")
}

// TestLoss drops nearly all records, then a few of them, and then gets none.
func TestLoss(t *testing.T) {
	l, key := newTimeline(), CounterKey{"count", "late"}
	drop := func(n int64) func() {
		return func() { l.Counters[key], l.Tasks[1].Received[0] = l.Counters[key]+n, l.Tasks[1].Received[0]+100 }
	}
	const some, all = `keeps up, but records have come too late for "count"`,
		`is behind: all records come too late for "count"`
	l.pass(time.Hour, drop(95))
	l.want(t, all, "950 of its latest 1,000")
	l.pass(20*time.Second, drop(50))
	l.want(t, some)
	l.pass(20*time.Second, drop(100))
	l.want(t, all)
	l.pass(lossTime, nil)
	l.want(t, some)
	if n := len(l.tracker.drops[key].points); n > 100 {
		t.Errorf("the tracker has %d points of one counter", n)
	}
}

func TestRooms(t *testing.T) {
	l := newTimeline()
	l.Rooms = []Room{{Limit: SpillLimit, Host: "b", Free: 1000 << 20}, {Limit: DiskLimit, Free: 900 << 20}}
	spill, disk := &l.Rooms[0], &l.Rooms[1]
	grow := func() { spill.Used, spill.Free = spill.Used+1<<20, spill.Free-1<<20 }
	l.pass(799*time.Second, grow)
	l.want(t, "keeps up")
	l.pass(time.Second, grow)
	l.want(t, "keeps up, but its state nears its limit on the disk (-disk)",
		"800 MiB of the 1000 MiB that it may have on b",
		"60 MiB a minute", "stops in 3m20s")
	l.pass(5*time.Minute, nil)
	l.want(t, "keeps up, but its state nears its limit on the disk (-disk)", "hardly grows")

	spill.Free += 1 << 30
	l.pass(time.Minute, func() { disk.Free -= 1 << 20 })
	l.want(t, "keeps up, but the disk of its state is nearly full", "840 MiB left")
	disk.Free += 1 << 30
	l.want(t, "keeps up")
}

func TestJobsThatWait(t *testing.T) {
	l := newTimeline()
	l.Filling, l.Counters[CounterKey{"count", RowsSent}] = true, 1200
	l.want(t, "is waiting: it backfills changed steps with stored rows", "1,200 rows")

	j := Job{}.Judge(Record{State: VerdictWaiting, LostVoters: []string{"n1", "n3"}})
	if w := (Job{}).Words(j.Findings[0]); j.Verdict != VerdictWaiting || !strings.HasPrefix(w.Remedy, "start n1, n3") {
		t.Errorf("without a quorum: got %+v", w)
	}
	j = l.Judge(Record{SilentNodes: []string{"n2"}})
	if w := l.Words(j.Findings[0]); j.Verdict != VerdictWaiting || !strings.Contains(w.Evidence, "from n2") {
		t.Errorf("with a silent node: got %+v", w)
	}
}
