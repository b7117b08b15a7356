package governor

import (
	"testing"
	"time"
)

// A readPhase is a time in which a reader repeats some batches, one after each step.
type readPhase struct {
	lasts, step time.Duration
	batches     []ReadBatch
}

func TestSplitGauge(t *testing.T) {
	t.Parallel()
	full, short := ReadBatch{Records: 512, IsFull: true, Took: ms / 2}, ReadBatch{Records: 10, Took: ms}
	old, older, quick := short, short, short
	old.Age, older.Age, quick.Took = 5*time.Second, 6*time.Second, 10*time.Microsecond
	awaited := ReadBatch{Records: 512, IsFull: true, HasWaited: true, Took: ms}
	steady := readPhase{time.Second, ms, []ReadBatch{short}}
	backlog := func(d time.Duration) readPhase { return readPhase{d, ms, []ReadBatch{full}} }
	for name, c := range map[string]struct {
		phases                []readPhase
		withGoal, withoutGoal bool
	}{
		"nothing":           {},
		"steady":            {[]readPhase{steady}, true, true},
		"a small file":      {[]readPhase{{ms, ms, []ReadBatch{short}}, {ms, ms, []ReadBatch{{Took: time.Second}}}}, false, false},
		"the end of a file": {[]readPhase{{4 * ms, ms, []ReadBatch{full, full, full, short}}}, false, false},
		"two records":       {[]readPhase{{2 * time.Second, time.Second, []ReadBatch{{Records: 1, Took: time.Second}}}}, true, true},
		"a high rate":       {[]readPhase{{time.Second, ms, []ReadBatch{full, full, full, short}}}, true, true},
		"full bursts":       {[]readPhase{{time.Second, ms, []ReadBatch{awaited, full, full}}}, true, true},
		"backfill":          {[]readPhase{backlog(time.Second)}, false, false},
		"slow to read":      {[]readPhase{{time.Second, 50 * ms, []ReadBatch{{Records: 512, IsFull: true, Took: 50 * ms}}}}, false, false},
		"slow to take":      {[]readPhase{{time.Second, 50 * ms, []ReadBatch{quick}}}, false, false},
		"slow to open":      {[]readPhase{{ms, ms, []ReadBatch{{Records: 1, Took: time.Second}}}, backlog(200 * ms)}, false, false},
		"seconds late":      {[]readPhase{{400 * ms, ms, []ReadBatch{old}}, {400 * ms, ms, []ReadBatch{older}}}, false, false},
		"a wrong clock":     {[]readPhase{{time.Second, ms, []ReadBatch{old}}}, true, true},
		"caught up":         {[]readPhase{backlog(time.Minute), {100 * ms, ms, []ReadBatch{short}}}, true, true},
		"a short burst":     {[]readPhase{steady, backlog(100 * ms)}, true, true},
		"a long burst":      {[]readPhase{steady, backlog(5 * time.Second)}, true, false},
		"overload":          {[]readPhase{steady, backlog(11 * time.Second)}, false, false},
		"a pause":           {[]readPhase{steady, {5 * time.Second, time.Second, []ReadBatch{{Took: time.Second}}}}, true, true},
		"silence":           {[]readPhase{steady, {time.Minute, time.Second, []ReadBatch{{Took: time.Second}}}}, false, false},
	} {
		for hasGoal, want := range map[bool]bool{true: c.withGoal, false: c.withoutGoal} {
			var g SplitGauge
			now := time.Hour
			for _, p := range c.phases {
				for i := range int(p.lasts / p.step) {
					now += p.step
					g.Add(now, p.batches[i%len(p.batches)], hasGoal)
				}
			}
			if got := g.IsLive(now); got != want {
				t.Errorf("%s, with a goal %v: live is %v", name, hasGoal, got)
			}
		}
	}
}
