package tune

import (
	"math"
	"time"
)

// A backoff is a wait that doubles each time.
type backoff struct {
	length time.Duration
	until  time.Time
}

// begin begins the next wait.
func (b *backoff) begin(now time.Time, first, longest time.Duration) {
	b.length = min(longest, max(first, 2*b.length))
	b.until = now.Add(b.length)
}

func (b *backoff) lasts(now time.Time) bool { return now.Before(b.until) }

// refusals has what the tuner knows of the changes of the parallelism that the job has refused.
type refusals struct {
	tooMany  float64 // the lowest parallelism that was refused, while ceiling lasts
	ceiling  backoff
	deferred backoff // no trial begins while it lasts
}

const firstDeferral, longestDeferral = 4, 75 // in windows

// Refuse says that the job has no room for the parallelism n, and keeps the current one. The trial of n has not taken
// place. The tuner tries smaller steps, and asks for n or more only after a pause. If n is the accepted parallelism,
// the current one takes its place.
func (t *Tuner) Refuse(n, current int, why string) {
	if n < current {
		t.Defer(n, current, why)
		return
	}
	r, accepted := &t.refusals, t.memory.Accepted
	if !r.ceiling.lasts(t.now.At) {
		r.ceiling.begin(t.now.At, firstPause*t.cfg.Window, longestPause*t.cfg.Window)
	}
	r.tooMany = float64(n)

	t.cancel(n, current, why)
	if accepted[Parallelism] == float64(n) {
		t.memory.record(Step{
			At: t.now.At, Reason: ByRefusal, From: accepted, To: accepted.With(Parallelism, float64(current)),
		})
		t.trail = trail{}
		t.observe()
	}
}

// Defer says that the change to the parallelism n has given way to another change of the job. The trial of n has not
// taken place, and the tuner makes none for a while.
func (t *Tuner) Defer(n, current int, why string) {
	t.refusals.deferred.begin(t.now.At, firstDeferral*t.cfg.Window, longestDeferral*t.cfg.Window)
	t.cancel(n, current, why)
}

// IsDeferring reports whether the wait after [Tuner.Defer] lasts. The job should not be asked for a change meanwhile.
func (t *Tuner) IsDeferring() bool { return t.refusals.deferred.lasts(t.now.At) }

// cancel ends the experiment if it still needs the parallelism n.
func (t *Tuner) cancel(n, current int, why string) {
	s := t.Settings()
	if s[Parallelism] != float64(n) {
		return
	}
	if trial, ok := t.trial(); ok {
		t.reject(trial, Refused, why)
	} else { // the job was to return to the accepted settings
		t.reject(s, Refused, why)
		t.rejections[len(t.rejections)-1].From[Parallelism] = float64(current)
	}
	t.observe()
}

// possible returns the nearest settings to a candidate that the tuner may choose, and that the job may take. Instead of
// a parallelism that was refused, it goes half the way.
func (t *Tuner) possible(s Settings) Settings {
	s = t.allowed(s)
	r, accepted := &t.refusals, t.memory.Accepted[Parallelism]
	if limit := t.agenda.surplus.limit; limit > 0 {
		s[Parallelism] = min(s[Parallelism], max(accepted, limit))
	}
	if r.ceiling.lasts(t.now.At) && s[Parallelism] >= r.tooMany && s[Parallelism] > accepted {
		s[Parallelism] = max(accepted, math.Floor((accepted+r.tooMany)/2))
	}
	return s
}

// maxParallelism returns the highest parallelism that the tuner may choose now, or 0 if it leaves that alone.
func (t *Tuner) maxParallelism() float64 {
	most := t.cfg.Ranges[Parallelism].Max
	if r := &t.refusals; r.ceiling.lasts(t.now.At) {
		return min(most, r.tooMany-1)
	}
	return most
}
