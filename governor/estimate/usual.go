package estimate

import "time"

// minStall is the shortest time that may be a stall. To learn a shorter one does little harm.
const minStall = 2 * time.Second

// Usual tells the time that something takes again and again from a stall. Any measured time may contain a wait that
// nothing reports: for a service, a disk, or a process that is paused, even the one that measures. Such a wait says
// nothing about the next time. So a time that is far above the two before it is believed only when it repeats. The zero
// value is ready to use.
type Usual struct{ before [2]time.Duration }

// Limit returns the longest time that would be no stall.
func (u *Usual) Limit() time.Duration { return max(minStall, 2*u.before[0], 2*u.before[1]) }

// Observe adds a time, and returns the one to learn: took itself or, for a stall, the longer of the two before.
func (u *Usual) Observe(took time.Duration) (usual time.Duration, isStall bool) {
	usual, isStall = took, took > u.Limit()
	if isStall {
		usual = max(u.before[0], u.before[1])
	}
	u.before = [2]time.Duration{took, u.before[0]}
	return usual, isStall
}
