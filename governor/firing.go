package governor

import "time"

// firings remembers how long a task has lately worked for one watermark, as when the
// windows of all keys close. Their last row waits for that long, and so do the records
// behind the watermark.
//
// The time is the second longest of the current span and the one before. The longest may
// have been a pause of the process. A span ends only with a firing, so windows that close
// once an hour are compared with each other, too.
type firings struct {
	current, previous [2]time.Duration // the longest of a span, and the second longest
	elapsed           time.Duration    // of the current span
}

// firingSpan is the least length of a span.
const firingSpan = 5 * time.Second

func (f *firings) observe(obs *Observation) {
	f.elapsed += obs.Period
	if obs.Firing <= 0 {
		return
	}
	if f.elapsed > firingSpan {
		*f = firings{previous: f.current}
	}
	f.current = [2]time.Duration{max(f.current[0], obs.Firing), max(f.current[1], min(f.current[0], obs.Firing))}
}

// usual returns the time of a firing.
func (f *firings) usual() time.Duration {
	return max(f.current[1], f.previous[1], min(f.current[0], f.previous[0]))
}
