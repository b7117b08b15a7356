package tune

import (
	"math"
	"slices"
	"time"
)

// The invariant: while input waits, the tuner removes no tasks in order to measure. Each such turn would add to the
// backlog. So no trial with fewer tasks begins or resumes, and a trial with more tasks does not alternate with the
// accepted settings. It is taken back only if it breaks a goal, or if the job was clearly faster before.
//
// Without turns, a small gain cannot be told from noise. In doubt the tasks stay, as a [surplus] of limited size: too
// many cost some work, and too few a wait without bound. The usual comparisons remove them when the job has caught up.

const (
	maxSurplus  = 4    // factor by which the tasks may rise without a proven gain
	surplusWait = 750  // in windows, until they may double again
	minLoss     = 0.05 // of the speed, for which added tasks are removed while input waits
	lossTurns   = 3    // measurements that must all show that loss
)

// A surplus describes tasks that have not made a job faster. It is zero if there are none.
type surplus struct {
	limit float64   // of the parallelism
	rate  float64   // of the job with these tasks
	since time.Time // when the last of them were added
}

// hasBacklog reports whether input waits at present, at the sources or in growing queues.
func (t *Tuner) hasBacklog() bool { return t.behindFor > 0 || t.now.Behind || t.isCongested() }

// mayShrink reports whether the tuner may measure fewer tasks than the job has.
func (t *Tuner) mayShrink() bool { return !t.baseline.Behind && !t.hasBacklog() }

func (t *Tuner) addsTasks(s Settings) bool    { return s[Parallelism] > t.memory.Accepted[Parallelism] }
func (t *Tuner) removesTasks(s Settings) bool { return s[Parallelism] < t.memory.Accepted[Parallelism] }

// wasTooSlow reports whether the job has lately been behind with at least so many tasks, at a speed that would hardly
// do for the present input. The trail does not tell: it ends when a job catches up and shows a new rate.
func (t *Tuner) wasTooSlow(tasks float64) bool {
	return slices.ContainsFunc(t.memory.Steps, func(s Step) bool {
		return s.Before.Behind && tasks <= s.From[Parallelism] && s.From[Parallelism] < s.To[Parallelism] &&
			t.baseline.Rate > 0.9*s.Before.Rate && t.now.At.Sub(s.At) < firstHold*t.cfg.Window
	})
}

// needsTrialTasks reports whether the present trial has added tasks that must stay.
func (t *Tuner) needsTrialTasks() bool { return t.addsTasks(t.Settings()) && !t.mayShrink() }

// judgeAddedTasks is like judge for a trial with more tasks that must not return to the accepted settings.
func (t *Tuner) judgeAddedTasks(c *comparison) {
	before, after := t.baseline, c.last()
	latest := comparison{candidate: c.candidate, results: append([]result{before}, c.latestTrials()...)}
	latest.results[0].Behind = true // only speeds count
	latest.results[0].score = latest.results[0].Measurement.score(t.cfg.Goals)
	gains, trials := latest.gains(), latest.results[1:]

	margin := t.spread.behind.margin(nil, 1, float64(len(trials)))
	if before.isUrgent { // queues that were filling may have hidden how slow the job was
		margin = max(margin, decisiveGain)
	}
	isSlower := !slices.ContainsFunc(trials, func(r result) bool {
		return !r.Behind || math.Log(before.Rate/r.Rate) < max(minLoss, margin)
	})

	switch gain := mean(gains); {
	case len(trials) == 1:
		t.takeTurn(c, c.candidate)
	case len(trials) < lossTurns && (isSlower || !before.Behind):
		t.agenda.isUrgent = false // the new tasks may need time to start, or to read what has waited for their move
		t.takeTurn(c, c.candidate)
	case isSlower:
		t.takeBack(c, gain, describeLoss(math.Log(after.Rate/before.Rate), true))
	case before.Behind && (gain > max(minGain, margin) || slices.Min(gains) > decisiveGain):
		t.agenda.surplus = surplus{}
		t.accept(c, before, gain)
	default:
		t.keepSurplus(c)
	}
}

// keepSurplus accepts more tasks without a proven gain. The step leaves no trail, so it can be undone as soon as the
// job has caught up.
func (t *Tuner) keepSurplus(c *comparison) {
	a, before, after := &t.agenda, t.baseline, c.last()
	if a.surplus.limit == 0 {
		a.surplus.limit = maxSurplus * before.settings[Parallelism]
	}
	a.surplus.rate, a.surplus.since = after.Rate, t.now.At
	a.isUrgent, a.pause = false, backoff{}

	after.Behind = after.Behind || !before.Behind // input may have begun to wait at the end of the window
	t.memory.record(Step{
		At: t.now.At, Reason: ByBacklog, From: before.settings, To: after.settings,
		Before: before.Measurement, After: after.Measurement,
	})
	t.counts.Accepted++
	t.baseline = after
	c.done(verdict{accepted: true})
	t.resume(!after.isUrgent)
}

// reviewSurplus lifts the limit of a surplus if the speed of the job has changed. It may have another bottleneck now.
// Otherwise the limit doubles after a long time, because a service that became slower may have hidden the gains.
func (t *Tuner) reviewSurplus() {
	s := &t.agenda.surplus
	if math.Abs(math.Log(t.baseline.Rate/s.rate)) > max(decisiveGain, t.spread.behind.margin(nil, 1, 1)) {
		*s = surplus{}
	} else if t.now.At.Sub(s.since) >= surplusWait*t.cfg.Window {
		s.limit = min(2*s.limit, 2*t.memory.Accepted[Parallelism])
	}
}
