package client

import (
	"slices"
	"time"
)

// A sighting is a server that has answered as a primary. Unknown fields are zero.
type sighting struct {
	Identity
	flushed int64 // the end of its WAL
	host    string

	hasSlots, lacksSlots bool // logical ones
}

// mayBeBackupOf reports whether s has lost something that a server had. A restart keeps both its WAL and its slots.
func (s sighting) mayBeBackupOf(other sighting) bool {
	hasLess := s.flushed != 0 && s.flushed < other.flushed || s.lacksSlots && other.hasSlots
	return s.System == other.System && s.Timeline == other.Timeline && hasLess
}

// agree reports whether two values are equal, or one is unknown.
func agree[T comparable](a, b T) bool {
	var unknown T
	return a == b || a == unknown || b == unknown
}

// is reports whether two sightings are of one server, which has not restarted in between.
func (s sighting) is(other sighting) bool {
	if s.Started == 0 || other.Started == 0 {
		return s.host == other.host && agree(s.System, other.System) && agree(s.Timeline, other.Timeline)
	}
	return s.Started == other.Started && agree(s.System, other.System) && agree(s.Timeline, other.Timeline)
}

// succeeds reports whether s is on a later timeline of the same system.
func (s sighting) succeeds(other sighting) bool {
	return agree(s.System, other.System) && other.Timeline != 0 && s.Timeline > other.Timeline
}

// A succession decides which server is the primary of a database. It has no clock, lock or I/O.
//
// The latest timeline wins. But a backup that is restored may have an earlier one, and then looks like a former primary
// that has restarted, unless it lacks WAL or slots. Only time tells them apart: the present primary comes back, or not.
// So every refusal ends. This is safe because sources, sinks and the store compare each server with their own history.
type succession struct {
	present sighting   // without a host if none is known
	past    []sighting // the latest of each earlier one

	// The first and the latest refusal since the present primary has answered.
	firstRefusal, lastRefusal time.Time
}

const (
	// formerWait is how long the present primary must be away before a former one takes its place.
	formerWait = 2 * time.Minute
	// restoreWait is the same for a server that has restarted at the address of the present primary.
	restoreWait = 30 * time.Second
	// maxPast limits the memory of a process whose server restarts often.
	maxPast = 64
)

// admit notes an answer, and reports whether the server may be the primary.
func (u *succession) admit(s sighting, now time.Time) bool {
	if u.isPresent(s) {
		u.present.flushed, u.firstRefusal, u.lastRefusal = max(u.present.flushed, s.flushed), time.Time{}, time.Time{}
		u.present.hasSlots = s.hasSlots
		return true
	}
	wait := u.waitFor(s)
	if wait == 0 {
		return true
	}
	if now.Sub(u.lastRefusal) > formerWait { // no search has looked for the present one meanwhile
		u.firstRefusal = now
	}
	u.lastRefusal = now
	return now.Sub(u.firstRefusal) >= wait
}

// waitFor returns how long a server is refused while the present primary is away.
func (u *succession) waitFor(s sighting) time.Duration {
	wasLeft := s.Started != 0 && slices.ContainsFunc(u.past, s.is)
	isRestored := slices.ContainsFunc(u.past, s.mayBeBackupOf)
	switch {
	case !agree(s.System, u.present.System), s.succeeds(u.present):
		return 0
	case wasLeft:
		return formerWait
	case !u.present.succeeds(s), isRestored && s.host == u.present.host:
		return 0
	case isRestored, s.host == u.present.host:
		return restoreWait
	}
	return formerWait
}

func (u *succession) isPresent(s sighting) bool { return u.present.host != "" && s.is(u.present) }

// outranks reports whether an admitted server is the primary whatever the host of the present one may answer.
func (u *succession) outranks(s sighting) bool {
	return u.present.host == "" || s.host == u.present.host && !u.isPresent(s) || s.succeeds(u.present)
}

// choose returns the index of the primary among admitted servers, which are in the order of preference.
func (u *succession) choose(all []sighting) int {
	best := max(0, slices.IndexFunc(all, u.isPresent))
	for i, s := range all {
		if s.succeeds(all[best]) {
			best = i
		}
	}
	return best
}

// adopt makes a server the present primary, and reports whether that is a change.
func (u *succession) adopt(s sighting) bool {
	if u.isPresent(s) {
		u.present.host = s.host
		return false
	}
	past := slices.DeleteFunc(u.past, s.is)
	if u.present.host != "" {
		past = append(past, u.present)
	}
	*u = succession{present: s, past: past[max(0, len(past)-maxPast):]}
	return true
}
