package governor

import (
	"testing"
	"time"
)

func TestCommitPacer(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		prepare  func(*CommitPacer)
		since    time.Duration
		noLog    bool
		failures int
		wait     time.Duration
		limit    CommitLimit
	}{
		"sparse input": {since: time.Minute, limit: LimitedByGap},
		"steady input": {since: 20 * ms, wait: 30 * ms, limit: LimitedByGap},
		"one pause":    {prepare: func(p *CommitPacer) { p.RecordCommit(time.Second) }, wait: 50 * ms, limit: LimitedByGap},
		"dear commits": {
			prepare: func(p *CommitPacer) { p.RecordCommit(40 * ms); p.RecordCommit(time.Second) },
			wait:    80 * ms, limit: LimitedByCost,
		},
		"lag": {prepare: func(p *CommitPacer) { p.Lag = 800 * ms }, since: 50 * ms, wait: 150 * ms, limit: LimitedByLag},
		"after a checkpoint": {
			prepare: func(p *CommitPacer) { p.RecordCheckpoint(100 * ms) }, since: 100 * ms, limit: LimitedByGap,
		},
		"another checkpoint": {
			prepare: func(p *CommitPacer) { p.RecordCheckpoint(100 * ms) }, since: 100 * ms, noLog: true,
			wait: 300 * ms, limit: LimitedByCheckpoints,
		},
		"a failure":    {noLog: true, failures: 1, wait: time.Second, limit: LimitedByFailure},
		"two failures": {since: time.Hour, noLog: true, failures: 2, wait: -1, limit: LimitedByFailure},
	} {
		p := CommitPacer{Least: Goals{}.CommitGap()}
		p.Start(time.Hour)
		if c.prepare != nil {
			c.prepare(&p)
		}
		if d := p.Decide(time.Hour+c.since, !c.noLog, c.failures); d.Wait != c.wait || d.Limit != c.limit {
			t.Errorf("%s: got %+v, want a wait of %v for %s", name, d, c.wait, c.limit)
		}
	}
}

// TestLagSpacesCommits counts the commits in ten seconds, for a source with a batch in each millisecond.
func TestLagSpacesCommits(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		batch       ReadBatch
		least, most int
	}{
		"keeps up":             {ReadBatch{}, 199, 200},
		"old timestamps":       {ReadBatch{Age: time.Hour}, 199, 200},
		"waits for full reads": {ReadBatch{IsFull: true, Took: time.Second}, 199, 200},
		"bursts":               {ReadBatch{IsFull: true, HasWaited: true}, 199, 200},
		"waits for a network":  {ReadBatch{IsFull: true, HasWaited: true, Age: time.Hour}, 0, 0},
		"a second behind":      {ReadBatch{IsFull: true, Age: time.Second}, 40, 52},
		"backfill":             {ReadBatch{IsFull: true, Age: time.Hour}, 0, 0},
		"files":                {ReadBatch{IsFull: true}, 0, 0},
	} {
		var m LagMeter
		var g SplitGauge
		p, started := CommitPacer{Least: DefaultCommitGap}, 0
		c.batch.Records = 100
		for now := time.Duration(0); now < 10*time.Second; now += time.Millisecond {
			c.batch.IsBurst = g.IsBurst(now, c.batch)
			m.Add(now, c.batch)
			p.Lag = m.Update(now)
			if p.Decide(now, true, 0).Wait == 0 {
				p.Start(now)
				started++
			}
		}
		if started < c.least || started > c.most {
			t.Errorf("%s: got %d commits, want %d to %d", name, started, c.least, c.most)
		}
		m.Update(10100 * time.Millisecond)
		if lag := m.Update(10200 * time.Millisecond); lag != 0 {
			t.Errorf("%s: a silent source has a lag of %v", name, lag)
		}
	}
}

func TestLagOfLiveInputIsAtMostItsBurst(t *testing.T) {
	t.Parallel()
	m := LagMeter{IsLive: true}
	for now := time.Duration(0); now < time.Second; now += time.Millisecond {
		m.Add(now, ReadBatch{Records: 100, IsFull: true})
		if lag := m.Update(now); lag > now || lag < now/2-LagPeriod {
			t.Fatalf("got a lag of %v after %v without times of arrival", lag, now)
		}
	}
}
