package tune

import "slices"

// scaleUps is the number of ways to scale a job up; see nextScaleUp.
const scaleUps = 3

const (
	firstRetry, longestRetry = 8, 300 // in windows
	// maxLingerRise is the factor by which all scale-ups together may raise the linger time. It adds to the latency of
	// each record once the job has caught up.
	maxLingerRise = 4
)

// needsScaleUp reports whether a job is behind, or keeps up only with full queues. Queues fill if batches are small
// and have a fixed cost.
func (r *result) needsScaleUp() bool {
	return r.Behind || r.isSaturated() || r.Load >= fullLoad && r.lag > calmShare
}

// isSaturated reports whether tasks keep up, but are never idle. They join the batches of a standing queue into larger
// calls, so the sources need not wait, and only the load shows that queue. An urgent measurement is too short to tell
// it from one that grows or drains.
func (r *result) isSaturated() bool { return !r.Behind && !r.isUrgent && r.Load >= 0.98 }

// scaleUp gives a job that needs it more room, for as long as that helps. Noise may hide that it does, so a job
// that stays behind gets the scale-ups again after a wait.
func (t *Tuner) scaleUp() bool {
	a, b := &t.agenda, &t.baseline
	if b.Behind && b.lag > behindShare || b.isSaturated() { // growing queues give only an estimate
		a.fullRate = max(a.fullRate, b.Rate/t.memory.Accepted[Parallelism])
	}

	done := func(v verdict) {
		a.recall, a.size = true, true
		switch {
		case v.accepted: // the detector may miss the new rate, because it ignores a job for which input waits
			a.rounds, a.neighbors, a.scaleUps, a.retry = 1, []float64{1, -1}, scaleUps, backoff{}
		case !a.isUrgent: // an urgent measurement may have been too short
			t.dropScaleUp()
		}
	}
	if b.Behind && a.scaleUps == 0 && !a.retry.lasts(t.now.At) {
		a.scaleUps, a.widened = scaleUps, [Knobs]bool{}
	}
	if b.Behind && a.scaleUps == scaleUps {
		t.reviewSurplus()
	}
	for ; b.needsScaleUp() && a.scaleUps > 0; t.dropScaleUp() {
		if t.try(t.nextScaleUp(), ByBacklog, done) {
			return true
		}
	}
	a.isUrgent = false
	return false
}

// dropScaleUp gives up the present way to scale the job up.
func (t *Tuner) dropScaleUp() {
	a := &t.agenda
	a.scaleUps--
	if a.scaleUps == 0 {
		a.retry.begin(t.now.At, firstRetry*t.cfg.Window, longestRetry*t.cfg.Window)
	}
}

// nextScaleUp returns the settings of the next way to scale the job up. The rate of the input of a job that is behind
// is unknown, so its parallelism doubles; the last way is a step that is large enough to show in any noise. A job that
// keeps up first gets larger batches, which need no move.
func (t *Tuner) nextScaleUp() Settings {
	factors := [scaleUps]float64{2, 1, 4}
	if !t.baseline.Behind {
		factors = [scaleUps]float64{1, 2, 0}
	}
	way := scaleUps - t.agenda.scaleUps
	next := t.scaledUp(factors[way])
	if factors[way] == 0 || slices.ContainsFunc(factors[:way], func(f float64) bool { return t.scaledUp(f) == next }) {
		return t.memory.Accepted
	}
	return next
}

// scaledUp returns settings with larger batches, and with the tasks multiplied by a factor.
func (t *Tuner) scaledUp(factor float64) Settings {
	s := t.memory.Accepted
	s[MicroBatch] *= max(1.5, factor-1)

	linger := maxLingerRise * s[Linger]
	if factor > 1 && t.mayGrow() {
		s[Parallelism], linger = factor*s[Parallelism], factor*s[Linger] // each task gets fewer records
	}
	linger = min(linger, maxLingerRise*t.chosenLinger())
	if goal := t.cfg.Goals.Latency; goal > 0 {
		linger = min(linger, goal.Seconds()/4)
	}
	return t.possible(s.With(Linger, max(s[Linger], linger)))
}

// chosenLinger returns the latest linger time that has not come from a scale-up.
func (t *Tuner) chosenLinger() float64 {
	for _, s := range slices.Backward(t.memory.Steps) {
		if s.Reason != ByBacklog && s.From[Linger] != s.To[Linger] {
			return s.To[Linger]
		}
	}
	return t.cfg.Start[Linger]
}

// isOverrun reports whether the input has risen above the speed of a trial with more tasks. No guard ends such a trial,
// because it first reads the input that has waited for its move. That input alone does not raise its mean rate.
func (t *Tuner) isOverrun() bool {
	const minRise = 1.25
	read := t.experiment.read
	return t.addsTasks(t.Settings()) && !t.baseline.Behind && t.now.Behind &&
		read.time >= t.cfg.Window.Seconds()/2 && read.records > minRise*t.baseline.Rate*read.time
}

// keepTasks accepts an overrun trial without a comparison, since fewer tasks would fall further behind.
func (t *Tuner) keepTasks() {
	read := t.experiment.read
	after := t.baseline.Measurement
	after.Rate, after.Behind = read.records/read.time, true
	t.takeStep(Step{
		At: t.now.At, Reason: ByBacklog, From: t.memory.Accepted, To: t.Settings(),
		Before: t.baseline.Measurement, After: after,
	})
	t.counts.Trials++

	t.agenda.isUrgent = true
	t.observe()
}
