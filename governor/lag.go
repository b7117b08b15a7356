package governor

import (
	"cmp"
	"time"
)

// LagPeriod is the time over which a [LagMeter] judges the batches of a source.
const LagPeriod = 25 * time.Millisecond

// slowRead is the time from which on a reader has probably waited for the records of a batch.
const slowRead = 10 * time.Millisecond

// A LagMeter estimates how far a source is behind its input, for a [CommitPacer].
//
// A source is behind while most of its records come in full batches for which it has not waited, and which are no part
// of a burst; see [SplitGauge.IsBurst]. Its lag is then the age of these records, up to a bound that follows from the
// time for which it has been behind. The bound stands in for an unknown or wrong age. The lag of live input cannot
// exceed that time. For other input the bound grows so fast that a backfill gets no commits between its checkpoints.
//
// Times are monotonic. The zero value is ready to use.
type LagMeter struct {
	IsLive bool // it gets only the batches of live splits; see [SplitGauge]

	began          time.Duration // the period
	records, ready int           // in the period: all, and the ones that were waiting
	age            time.Duration // of the latest that were waiting; 0 if it is unknown
	behind         time.Duration // the length of the latest periods in which the source was behind
	reported       time.Duration
}

// A ReadBatch describes a batch of a source.
type ReadBatch struct {
	Records   int
	IsFull    bool          // or ends its split
	IsBurst   bool          // see [SplitGauge.IsBurst]
	HasWaited bool          // the reader has run out of input before it
	Took      time.Duration // to read
	Age       time.Duration // since its arrival; 0 if it is unknown
}

// Add counts a batch.
func (m *LagMeter) Add(now time.Duration, b ReadBatch) {
	if m.records == 0 && m.behind == 0 {
		m.began = now
	}
	m.records += b.Records
	if b.IsFull && !b.IsBurst && b.Took < slowRead {
		m.ready, m.age = m.ready+b.Records, b.Age
	}
}

// Update returns the lag. That stays the same until it has changed enough for a report.
func (m *LagMeter) Update(now time.Duration) time.Duration {
	length := now - m.began
	if length < LagPeriod || m.records == 0 && length < 2*LagPeriod {
		return m.reported
	}
	if float64(m.ready) > fullShare*float64(m.records) {
		m.behind += length
	} else {
		m.behind = 0
	}
	bound := 2 * gapsInLag * m.behind
	if m.IsLive {
		bound = m.behind
	}
	lag := min(bound, cmp.Or(m.age, bound))
	m.began, m.records, m.ready, m.age = now, 0, 0, 0
	if lag > m.reported+m.reported/4 || lag < m.reported/2 {
		m.reported = lag
	}
	return m.reported
}
