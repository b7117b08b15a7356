package task

import (
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/governor/estimate"
)

// liveness tells the live splits of a source from the ones with a backlog. The leader paces commits by their lags, and
// the readers of a backlog step aside.
type liveness struct {
	source       *source
	lag, liveLag governor.LagMeter // of all splits, and of the live ones
	reported     message.Lagging
	hasLive      bool          // at the end of the latest control period
	backlog      int           // records that were not live in the current one
	isBurst      bool          // of the latest batch; see [governor.SplitGauge.IsBurst]
	reads        estimate.Cut  // for the batches of readers
	owed         time.Duration // work of the chain on a backlog, for which the next reader steps aside
}

func (l *liveness) now() time.Duration { return time.Duration(l.source.env.Conditions.Now.Load()) }

// measure counts a batch that the source is about to emit.
func (l *liveness) measure(split *openSplit, f *fetched) {
	s, now := l.source, l.now()
	t := s.chain.task
	b := governor.ReadBatch{
		Records: f.Batch.Len(), IsFull: !t.isDrained || f.err != nil, HasWaited: f.HasWaited && !f.Loading, Took: f.took,
	}
	if t.arrival != 0 {
		b.Age = max(1, time.Duration(s.env.Clock.Now()-t.arrival))
	}
	b.IsBurst = split.gauge.IsBurst(now, b)
	l.isBurst = b.IsBurst
	l.lag.Add(now, b)

	// A source begins with requests for one record. Such a batch is full if the reader has not waited for it.
	b.IsFull = b.IsFull || f.Loading && !f.CaughtUp || b.Records >= f.Most && b.Took < time.Millisecond
	split.gauge.Add(now, b, s.env.Goals.Latency > 0)
	if split.gauge.IsLive(now) {
		l.liveLag.Add(now, b)
	} else {
		l.backlog += b.Records
	}
	l.report()
}

// report tells the leader the lags of the source, if they have changed.
func (l *liveness) report() {
	e, now := l.source.env, l.now()
	m := message.Lagging{Task: l.source.taskID, HasLive: l.hasLive && e.Goals.Latency > 0}
	if e.LogBytes > 0 {
		m.Lag = l.lag.Update(now)
	}
	if e.LogBytes > 0 && m.HasLive {
		m.LiveLag = l.liveLag.Update(now)
	}
	l.reported.Task = m.Task
	if m != l.reported {
		l.reported = m
		e.SendToLeader(m)
	}
}

// fewRecords are no backlog beside live input. The first ones of a split never count as live.
const fewRecords = 8

// endPeriod returns [governor.Observation.HasLive] and HasBacklog. A split that waits for the event time of a backlog is
// not live: its results would wait for that anyway.
func (l *liveness) endPeriod() (hasLive, hasBacklog bool) {
	s, now := l.source, l.now()
	l.hasLive = slices.ContainsFunc(s.splits, func(split *openSplit) bool {
		return split.gauge.IsLive(now) && (split.ready == nil || split.time.watermark() <= s.readLimit())
	})
	l.report()
	hasBacklog, l.backlog = l.backlog > fewRecords || l.backlog > 0 && !l.hasLive, 0
	return l.hasLive, hasBacklog
}

// paceReader completes the request for the next batch of a split, in the message of the batch before.
func (l *liveness) paceReader(split *openSplit, f *fetched) {
	u := &l.source.chain.task.turns
	yields := u.yield.Turn > 0 && !split.gauge.IsLive(l.now())
	f.turn, f.owed, split.goesLast = 0, 0, yields && u.yield.OnlyReaders
	if !yields {
		return
	}
	l.reads.Observe(f.Batch.Len(), f.took)
	f.maxRecords = min(u.limit(f.maxRecords, &l.source.chain.head().calls), l.reads.Size(u.yield.Turn))
	f.turn, f.owed, l.owed = u.yield.Turn, f.took+l.owed, 0
}

// paceNewReader is paceReader for the first request. The reader steps aside at once, because a backlog of small files
// would never end a turn.
func (l *liveness) paceNewReader(split *openSplit, f *fetched) {
	y := l.source.chain.task.turns.yield
	f.turn, f.owed, split.goesLast = y.Turn, y.Turn, y.OnlyReaders
}

// charge counts the work of the chain on a batch of a split, unless the task steps aside for that itself.
func (l *liveness) charge(split *openSplit, took time.Duration) {
	if split.goesLast {
		l.owed += took
	}
}
