package governor

import "time"

const (
	// liveTime is for how long input counts as live after its latest record.
	liveTime = 10 * time.Second
	// maxLiveAge is the age above which records are a backlog, unless it is steady.
	maxLiveAge = 2 * time.Second
	// ageTime is the time over which the age of records is steady if it changes by less than a quarter of that.
	ageTime = 500 * time.Millisecond
	// gaugeTime is the time over which a [SplitGauge] judges the batches of a split.
	gaugeTime = 100 * time.Millisecond
)

// A SplitGauge tells whether a split of a source has live records or a backlog.
//
// The records are live if their reader spends some of its time at the end of the input. That is in the reads in which
// it says that it has waited, and in those after one that has returned less than was asked for. The end of a small file
// is no such time. The records must also be recent, or have a steady age, as with a clock that is wrong. Otherwise the
// split is behind.
//
// With a latency goal, a split that has been live stays so through a burst. It earns patience as a source does for
// [Decision.KeepsUp].
//
// Times are monotonic. The zero value is a split that is not live.
type SplitGauge struct {
	batchAt, recordAt time.Duration // of the latest ones
	burstUntil        time.Duration // a LagPeriod after the latest wait
	atEnd, elapsed    float64       // sums in which older batches count for less
	patience          time.Duration
	age               ageTrend
	hasBatch          bool
	wasShort          bool // the latest batch
	isLive            bool
}

// Add counts a batch.
func (g *SplitGauge) Add(now time.Duration, b ReadBatch, hasGoal bool) {
	passed := now - g.batchAt
	if !g.hasBatch {
		passed = 0
	}
	keep := float64(gaugeTime) / float64(gaugeTime+passed)
	g.atEnd, g.elapsed = keep*g.atEnd, keep*g.elapsed+float64(min(passed, gaugeTime))
	atEnd := time.Duration(0)
	if b.HasWaited {
		g.burstUntil = now + LagPeriod
	}
	if g.wasShort || b.HasWaited && g.hasBatch {
		atEnd = max(1, min(b.Took, gaugeTime))
		g.atEnd += float64(atEnd)
	}
	g.hasBatch, g.wasShort, g.batchAt = true, !b.IsFull, now
	if b.Records == 0 {
		return
	}

	isBehind := g.age.isOld(now, b.Age) || g.atEnd <= spareTime*g.elapsed
	if isBehind {
		g.patience = max(0, g.patience-passed)
	} else if hasGoal {
		g.patience = min(maxPatience, g.patience+patienceGain*min(passed, atEnd))
	}
	g.recordAt, g.isLive = now, !isBehind || g.patience > 0
}

// IsBurst reports whether the next batch has only just arrived, because its reader ran out of input less than a
// [LagPeriod] ago. Such batches may all be full, so nothing else tells them from a backlog. If the batch has an age,
// that decides instead: a reader with a backlog may wait for its network.
func (g *SplitGauge) IsBurst(now time.Duration, b ReadBatch) bool {
	return b.Age == 0 && (b.HasWaited || now < g.burstUntil)
}

// IsLive reports whether the split has lately had live records, and no backlog since.
func (g *SplitGauge) IsLive(now time.Duration) bool { return g.isLive && now-g.recordAt < liveTime }

// An ageTrend compares the age of a split's records with an earlier one.
type ageTrend struct {
	at, age  time.Duration
	isSteady bool
}

// isOld adds the age of a batch, and reports whether that shows a backlog.
func (t *ageTrend) isOld(now, age time.Duration) bool {
	if passed := now - t.at; t.age == 0 || passed >= ageTime {
		*t = ageTrend{now, age, t.age != 0 && (age-t.age).Abs() < passed/4}
	}
	return age > maxLiveAge && !t.isSteady
}
