package tune

import (
	"math"
	"time"
)

// A window sums up the samples of one setting.
type window struct {
	windowConfig
	hasBegun bool
	// rises and catchUps count the times that the window has begun again; see repeat.
	rises, catchUps int
	// firstRise is the mean latency before the first of these rises, and sinceRise the time since then.
	firstRise, sinceRise float64

	age                          time.Duration
	time, records, work, load    float64
	settledTime, latency, behind float64 // without the first part, in which queues adapt to the setting
	commitWait                   float64 // like latency, from the last result to its commit
	early                        float64 // mean latency in the first half of settledTime
	bursts                       bursts
	last                         Sample
	peak                         peak
}

// A windowConfig configures a window.
type windowConfig struct {
	length   time.Duration // the least
	patience time.Duration // longest wait for bursts of records
	// byCheckpoints makes the window begin and end with a checkpoint, so that it has the right share of their cost.
	// Otherwise it leaves checkpoints out.
	byCheckpoints bool
	isUrgent      bool    // the window does not wait for the job to adapt
	inputRate     float64 // before the trial that the window measures; 0 if it is unknown
}

// A peak has the worst values of some samples.
type peak struct {
	latency, p99 time.Duration
	processors   float64
	conflict     bool
}

// add adds a sample and reports whether the window is complete.
func (w *window) add(s *Sample) bool {
	if w.byCheckpoints && !w.hasBegun {
		w.hasBegun = s.Checkpointed
		return false
	}

	w.age, w.sinceRise = w.age+s.Period, w.sinceRise+s.Period.Seconds()
	isSettled := w.age > w.length/4
	if isSettled {
		w.bursts.add(s)
		w.peak = peak{
			max(w.peak.latency, s.Latency), max(w.peak.p99, s.P99), max(w.peak.processors, s.Processors),
			w.peak.conflict || s.Conflict,
		}
	}
	// Checkpoints that never pause are part of the job's normal work.
	if !w.byCheckpoints && (!isSettled || s.Checkpointing && w.age < 4*w.length) {
		return false
	}

	period := s.Period.Seconds()
	w.time, w.records, w.last = w.time+period, w.records+s.Records, *s
	w.work, w.load = w.work+s.Work.Seconds(), w.load+s.Load*period
	if isSettled {
		w.settledTime += period
		w.latency += s.Latency.Seconds() * period
		w.commitWait += max(0, s.Committed-s.Latency).Seconds() * period
		if s.Behind {
			w.behind += period
		}
	}
	if w.early == 0 && w.settledTime >= 0.35*w.length.Seconds() {
		w.early = w.latency / w.settledTime
	}
	return w.isLongEnough() && !w.repeat()
}

// isLongEnough reports whether the window may end with its last sample.
func (w *window) isLongEnough() bool {
	return w.settledTime >= 0.7*w.length.Seconds() && (!w.byCheckpoints || w.last.Checkpointed) &&
		(!w.bursts.dominate() || w.bursts.span() >= w.length.Seconds()/4 || w.age >= w.patience)
}

const (
	maxDrift              = 0.1  // share by which a steady latency may change in a window
	minGrowth             = 0.02 // of the latency in a second, in seconds; more shows that queues grow
	maxRises, maxCatchUps = 2, 4
)

// repeat begins the window again, and reports true, if the job has not adapted to the setting yet. It catches up with
// the input that has waited for a move, or its latency still rises or falls.
func (w *window) repeat() bool {
	next := window{
		windowConfig: w.windowConfig, hasBegun: true, rises: w.rises, catchUps: w.catchUps, age: w.length / 4,
		firstRise: w.firstRise, sinceRise: w.sinceRise,
	}
	if w.rises == 0 {
		next.firstRise, next.sinceRise = w.meanLatency(), 0
	}

	drift := (w.meanLatency() - w.early) / (w.early + minLatency)
	rises := w.behind == 0 && (drift > maxDrift || w.queueTrend() > minGrowth)
	falls := w.behind == 0 && (drift < -maxDrift || w.queueTrend() < -minGrowth)
	readsBacklog := w.behind > 0 && w.inputRate > 0 && math.Log(w.rate()/w.inputRate) > maxRateShift/2
	switch {
	case w.isUrgent:
		return false
	case (readsBacklog || falls) && w.catchUps < maxCatchUps:
		next.catchUps++
	case rises && w.rises < maxRises:
		next.rises++
	default:
		return false
	}
	*w = next
	return true
}

func (w *window) meanLatency() float64 { return w.latency / w.settledTime }

// queueTrend returns by about how many seconds the latency rises in a second, while tasks are fully loaded and the
// sources read without pauses. Otherwise it returns 0.
func (w *window) queueTrend() float64 {
	if w.load < fullLoad*w.time || w.bursts.dominate() {
		return 0
	}
	return (w.meanLatency() - w.early) / (w.settledTime / 4)
}

// growth returns by how many seconds the latency has risen in a second, if queues have grown through all repetitions of
// the window. Otherwise it returns 0.
func (w *window) growth() float64 {
	if w.rises < maxRises || w.queueTrend() < minGrowth {
		return 0
	}
	return (w.meanLatency() - w.firstRise) / w.sinceRise
}

// rate returns the records that the sources have read in a second.
func (w *window) rate() float64 {
	if b := &w.bursts; b.dominate() && b.span() > 0 {
		return (b.last.records - b.first.records) / b.span()
	}
	return w.records / w.time
}

// Shares of the time in which input waits.
const (
	calmShare   = 0.1 // up to this share the measured rate is the input rate
	behindShare = 0.7 // above this share the job is behind
)

// lag returns the share of the time in which input has waited: the sources have shown that, or have paused while tasks
// were fully loaded.
func (w *window) lag() float64 {
	lag := w.behind / w.settledTime
	if w.load >= fullLoad*w.time {
		lag = max(lag, w.bursts.paused/w.bursts.total.time)
	}
	return lag
}

func (w *window) measurement() Measurement {
	return Measurement{
		Rate: w.rate(), Latency: w.meanLatency(), Work: w.work / w.time, Load: w.load / w.time,
		Tasks: float64(w.last.Tasks), Behind: w.behind > behindShare*w.settledTime, P99: w.peak.p99.Seconds(),
	}
}

// bursts finds the ends of the bursts in which sources read. A source that waits for credit resumes only when most of
// the queue has been processed, which takes seconds with a slow step. So its rate must be measured over whole bursts.
type bursts struct {
	total       count
	first, last count   // totals at the ends of the first and the last burst
	paused      float64 // seconds without records
	isReading   bool
}

// A count is a number of records in some seconds.
type count struct{ time, records float64 }

func (c count) plus(s *Sample) count {
	return count{c.time + s.Period.Seconds(), c.records + s.Records}
}

func (b *bursts) add(s *Sample) {
	if b.isReading && s.Records == 0 {
		b.last = b.total
		if b.first == (count{}) {
			b.first = b.total
		}
	}

	b.isReading = s.Records > 0
	b.total = b.total.plus(s)
	if !b.isReading {
		b.paused += s.Period.Seconds()
	}
}

// dominate reports whether the pauses are so long that a mean rate over any time would be wrong.
func (b *bursts) dominate() bool { return b.paused > b.total.time/4 }

// span returns the seconds from the end of the first burst to the end of the last.
func (b *bursts) span() float64 { return b.last.time - b.first.time }
