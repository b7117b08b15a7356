package tune

import "slices"

// reliefs is the number of ways to relieve a job; see nextRelief.
const reliefs = 3

const (
	firstRetry, longestRetry = 8, 300 // in windows
	// maxLingerRise is the factor by which all reliefs together may raise the linger time. It adds to the latency of
	// each record once the job has caught up.
	maxLingerRise = 4
)

// needsRelief reports whether a job is behind, or keeps up only with full queues. Queues fill if batches are small
// and have a fixed cost.
func (r *result) needsRelief() bool {
	return r.Behind || r.isSaturated() || r.Load >= fullLoad && r.lag > calmShare
}

// isSaturated reports whether tasks keep up, but are never idle. They join the batches of a standing queue into larger
// calls, so the sources need not wait, and only the load shows that queue. An urgent measurement is too short to tell
// it from one that grows or drains.
func (r *result) isSaturated() bool { return !r.Behind && !r.isUrgent && r.Load >= 0.98 }

// relieve gives a job that needs relief more room, for as long as that helps. Noise may hide that it does, so a job
// that stays behind gets the reliefs again after a wait.
func (t *Tuner) relieve() bool {
	a, b := &t.agenda, &t.baseline
	if b.Behind && b.lag > behindShare || b.isSaturated() { // growing queues give only an estimate
		a.fullRate = max(a.fullRate, b.Rate/t.memory.Accepted[Parallelism])
	}

	done := func(v verdict) {
		a.recall, a.size = true, true
		switch {
		case v.accepted: // the detector may miss the new rate, because it ignores a job for which input waits
			a.rounds, a.neighbors, a.reliefs, a.retry = 1, []float64{1, -1}, reliefs, backoff{}
		case !a.isUrgent: // an urgent measurement may have been too short
			t.dropRelief()
		}
	}
	if b.Behind && a.reliefs == 0 && !a.retry.lasts(t.now.At) {
		a.reliefs, a.widened = reliefs, [Knobs]bool{}
	}
	for ; b.needsRelief() && a.reliefs > 0; t.dropRelief() {
		if t.try(t.nextRelief(), ByBacklog, done) {
			return true
		}
	}
	a.isUrgent = false
	return false
}

// dropRelief gives up the present way to relieve the job.
func (t *Tuner) dropRelief() {
	a := &t.agenda
	a.reliefs--
	if a.reliefs == 0 {
		a.retry.begin(t.now.At, firstRetry*t.cfg.Window, longestRetry*t.cfg.Window)
	}
}

// nextRelief returns the settings of the next way to relieve the job. The rate of the input of a job that is behind is
// unknown, so its parallelism doubles; the last way is a step that is large enough to show in any noise. A job that
// keeps up first gets larger batches, which need no move.
func (t *Tuner) nextRelief() Settings {
	factors := [reliefs]float64{2, 1, 4}
	if !t.baseline.Behind {
		factors = [reliefs]float64{1, 2, 0}
	}
	way := reliefs - t.agenda.reliefs
	next := t.relieved(factors[way])
	if factors[way] == 0 || slices.ContainsFunc(factors[:way], func(f float64) bool { return t.relieved(f) == next }) {
		return t.memory.Accepted
	}
	return next
}

// relieved returns settings with larger batches, and with the tasks multiplied by a factor.
func (t *Tuner) relieved(factor float64) Settings {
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

// chosenLinger returns the latest linger time that has not come from a relief.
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
	return t.Settings()[Parallelism] > t.memory.Accepted[Parallelism] && !t.baseline.Behind && t.now.Behind &&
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
