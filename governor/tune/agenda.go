package tune

import (
	"math"
	"time"
)

// An agenda has the work that the tuner has left for the present input.
type agenda struct {
	isUrgent bool    // the job has just fallen behind
	scaleUps int     // ways left to give a job more room; see scaleUp
	retry    backoff // until a job that stays behind gets all scale-ups again
	surplus  surplus
	recall   bool // try the settings that were learnt at this rate
	size     bool // choose the parallelism by true rates
	rounds   int  // of the search that may gain nothing before it ends
	// neighbors has the changes of the parallelism that are still to be tried, in fifths of it.
	neighbors []float64

	probes   [Knobs]probe
	widened  [Knobs]bool // a longer time has not made the job faster; see widen
	probedAt float64     // rate at which the probes began

	fullRate float64 // highest rate for each task while the job was behind or saturated; 0 if it never was
	// overload is the rate for each task at which a trial with fewer tasks has failed; 0 if none has.
	overload              float64
	sizedRate, sizedTasks float64 // rate and parallelism when the latter was last found to be the best

	pause backoff // of the trials; its end is zero if the tuner does not pause
}

const (
	roundPairs = 5    // pairs of trials in a round of the search
	bigGain    = 0.15 // after such a step other knobs may have another effect than before
	// reprobeFactor is the factor by which the rate must change before all knobs are probed again.
	reprobeFactor = 4

	firstPause, longestPause = 75, 1000 // in windows
)

// reconsider puts everything on the agenda again that depends on the input.
func (t *Tuner) reconsider() {
	a := &t.agenda
	a.scaleUps, a.recall, a.size, a.rounds, a.neighbors = scaleUps, true, true, 1, []float64{1, -1}
	a.pause = backoff{}
	t.search.iteration = min(t.search.iteration, 2*roundPairs)
}

// observe measures the accepted settings, and then decides.
func (t *Tuner) observe() {
	t.start("measuring", func([]result) { t.decide() }, t.memory.Accepted)
}

// decide starts the next experiment. Changes that gain most and disturb least come first.
func (t *Tuner) decide() {
	a := &t.agenda
	wasUrgent := a.isUrgent
	a.isUrgent = wasUrgent && t.baseline.Behind
	if !t.baseline.Behind {
		a.surplus = surplus{}
	}
	if !t.baseline.needsScaleUp() {
		a.scaleUps, a.retry, a.widened = scaleUps, backoff{}, [Knobs]bool{}
	}
	if !t.baseline.Behind && math.Abs(math.Log(t.baseline.Rate/a.probedAt)) > math.Log(reprobeFactor) {
		a.probes, a.probedAt = [Knobs]probe{}, t.baseline.Rate
	}

	if t.memory.Mode == Advise {
		a.isUrgent, t.advice = false, t.advise()
		t.observe()
		return
	}
	switch {
	case t.IsDeferring():
		a.isUrgent = false
		t.observe()
	case t.scaleUp() || t.recall() || t.size():
	case wasUrgent: // the baseline is too short for finer comparisons
		t.observe()
	case t.baseline.Behind && t.widen():
	case !t.baseline.Behind && (t.probe() || t.round()):
	case t.tryNeighbor():
	default:
		t.rest()
	}
}

// resume decides again, after a new baseline unless the latest one has just been measured.
func (t *Tuner) resume(isFresh bool) {
	if isFresh && (!t.agenda.isUrgent || t.baseline.Behind) { // an urgent measurement is too short for other uses
		t.decide()
		return
	}
	t.agenda.isUrgent = false
	t.observe()
}

// recall tries the settings that were learnt at the present rate.
func (t *Tuner) recall() bool {
	if !t.agenda.recall || t.baseline.Behind {
		return false
	}
	a := &t.agenda
	learnt, ok := t.memory.recall(t.baseline.Rate)
	if !t.mayGrow() {
		learnt[Parallelism] = min(learnt[Parallelism], t.memory.Accepted[Parallelism])
	}
	a.recall = ok && t.try(learnt, ByMemory, func(v verdict) { a.recall, a.size = false, !v.accepted })
	return a.recall
}

// activeKnobs returns the knobs of the search. The parallelism is not among them: a move for each trial would cost
// too much.
func (t *Tuner) activeKnobs() (knobs []Knob) {
	for k := range Parallelism {
		if t.cfg.Ranges[k].IsOpen() && !t.agenda.probes[k].isDropped() {
			knobs = append(knobs, k)
		}
	}
	return knobs
}

// round starts a round of the search.
func (t *Tuner) round() bool {
	knobs := t.activeKnobs()
	if t.agenda.rounds <= 0 || len(knobs) == 0 {
		return false
	}
	t.search.moveTo(t.memory.Accepted, knobs)
	t.nextPair(roundPairs)
	return true
}

// nextPair starts one of the pairs that are left in a round. After the last one it compares the result of the round
// with the accepted settings.
func (t *Tuner) nextPair(left int) {
	if left > 0 {
		plus, minus := t.search.pair(t.random)
		t.start("searching", func(r []result) {
			if difference := excess(r[0], r[1]); !math.IsNaN(difference) {
				t.search.learn(difference)
			}
			t.nextPair(left - 1)
		}, plus, minus)
		return
	}

	t.start("measuring", func([]result) {
		done := func(v verdict) {
			if !v.accepted {
				t.agenda.rounds--
			}
		}
		if !t.try(t.search.settings(), BySearch, done) {
			done(verdict{})
			t.decide()
		}
	}, t.memory.Accepted)
}

// rest pauses the trials, for twice as long each time that nothing has improved. A change of the input or of the cost
// ends the pause.
func (t *Tuner) rest() {
	a := &t.agenda
	switch {
	case a.pause.until.IsZero():
		a.pause.begin(t.now.At, firstPause*t.cfg.Window, longestPause*t.cfg.Window)
		t.cost = newCostDetector(t.spread.of(t.baseline.Behind).deviation(nil))
		if !t.baseline.Behind {
			t.memory.Learnt[bandOf(t.baseline.Rate)] = t.memory.Accepted
			a.sizedRate, a.sizedTasks = t.baseline.Rate, t.memory.Accepted[Parallelism]
		}
	case t.cost.add(t.baseline.score):
		t.counts.Changes++
		t.reconsider()
	case !a.pause.lasts(t.now.At):
		a.scaleUps, a.rounds, a.neighbors, a.pause.until = scaleUps, 1, []float64{1, -1}, time.Time{}
	}
	t.observe()
}

// A detector finds a lasting change in the mean of a series, by the test of Page and Hinkley in both directions.
type detector struct {
	tolerance float64 // deviation from the mean that does not count
	threshold float64 // sum of deviations that is a change

	n          int
	mean       float64
	rise, fall float64 // sums of deviations, above their lowest value so far
}

// newCostDetector returns a detector for scores whose noise has a standard deviation.
func newCostDetector(noise float64) detector {
	return detector{tolerance: max(0.08, 1.5*noise), threshold: max(0.6, 8*noise)}
}

// add adds a value and reports whether the mean has changed. After a change the series begins again with the value.
func (d *detector) add(x float64) bool {
	if d.n > 0 {
		d.rise = max(0, d.rise+x-d.mean-d.tolerance)
		d.fall = max(0, d.fall+d.mean-x-d.tolerance)
	}
	changed := max(d.rise, d.fall) > d.threshold
	if changed {
		d.reset()
	}

	d.n++
	d.mean += (x - d.mean) / float64(d.n)
	return changed
}

func (d *detector) reset() { *d = detector{tolerance: d.tolerance, threshold: d.threshold} }
