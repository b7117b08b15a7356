package dataflow

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// Expire removes a key d of event time after its last record. It is an option of
// [Rolling], [Fold] and [Upsert]. A table emits the deletion of the row, with the time of
// expiry as its event time. A record at that time or later starts anew.
//
// Expire implies [InOrder], so results depend neither on speed nor on parallelism, and
// wait for the watermark. A late record extends the life of its key from the watermark.
// When the input ends, so does event time: all rows are deleted, each at its own time.
//
// The option may be added between runs, and d may change. Either takes effect for a key
// with its next record. Removing the option requires a restore that allows state to be
// dropped; the rows stay.
func Expire(d time.Duration) Option { return newSetting(expire, d, "Rolling, Fold and Upsert") }

// expire names the setting of [Expire].
const expire = "Expire"

// expiryOf returns the duration of the option [Expire], or 0.
//
//go:noinline
func expiryOf(opts []Option) time.Duration {
	d, _ := settingOf(opts, expire).(time.Duration)
	return d
}

// usesEventTime reports whether the options of a verb include [Expire] or [InOrder].
func usesEventTime(opts []Option) bool {
	return settingOf(opts, expire) != nil || settingOf(opts, inOrder) != nil
}

// addExpiring adds a step that takes [Expire]. New makes its processor, which must read spec.
func addExpiring(in port, s *plan.Step, spec *untypedSpec, new func() *processor, opts []Option) port {
	d, expires := settingOf(opts, expire).(time.Duration)
	if expires {
		opts = append(slices.Clip(opts), InOrder())
		s.Kind += fmt.Sprintf(", expire %v,", d)
	}
	if expires && d <= 0 {
		in.g.Fail(s.Name, fmt.Errorf("keys expire after %v; want more than 0", d))
	}
	spec.expire, s.MakesOrder = d, true
	return addProcessor(s, spec.out, new, []port{in}, takes(opts, expire))
}

// lifetimes has the event times of the keys of a [keyValues]. A nil one keeps none.
type lifetimes struct {
	s     *scope
	table *state.Table  // of lifetime
	d     time.Duration // 0 if keys do not expire
}

// A lifetime has the event times of one key. A key has one timer, which records do not move.
// If it fires before the key expires, it is set again.
type lifetime struct {
	Latest  operator.Timestamp // of the key's records
	Expires operator.Timestamp
	Timer   operator.Timestamp
}

// open opens the table, whose name follows from that of the values.
func (l *lifetimes) open(s *scope, b *state.Backend, values string) (err error) {
	l.s = s
	spec := tableSpec{name: values + "/times", meaning: kindProperty("lifetimes")}
	l.table, err = openKeyTable(s, b, spec, reflect.TypeFor[lifetime]())
	return err
}

// isOvertaken reports whether the key has had a later record than the one in progress.
func (l *lifetimes) isOvertaken() bool {
	if l == nil || l.s.at >= l.s.eventNow {
		return false
	}
	life := (*lifetime)(l.table.Get(l.s.entry, l.s.hash))
	return life != nil && l.s.at < life.Latest
}

// extend notes the record in progress.
func (l *lifetimes) extend() {
	if l == nil {
		return
	}
	s := l.s
	p, created := l.table.Update(s.entry, s.hash)
	life := (*lifetime)(p)
	if created {
		*life = lifetime{Latest: s.at, Timer: operator.MinTimestamp}
	}
	life.Latest = max(life.Latest, s.at)
	if l.d == 0 {
		return
	}

	life.Expires = min(s.eventNow.Add(l.d), operator.MaxTimestamp-1)
	if life.Timer <= s.eventNow || life.Timer > life.Expires { // it has none, or d has become shorter
		s.eventClock.timers.delete(s, life.Timer)
		l.setTimer(life)
	}
}

// setTimer also works after the end of the input, when the timers of users are dropped.
func (l *lifetimes) setTimer(life *lifetime) {
	life.Timer = life.Expires
	l.s.eventClock.timers.set(l.s, life.Timer, 0)
}

// end forgets the current key.
func (l *lifetimes) end() {
	if l == nil {
		return
	}
	s := l.s
	if life := (*lifetime)(l.table.Get(s.entry, s.hash)); life != nil {
		s.eventClock.timers.delete(s, life.Timer)
		l.table.Delete(s.entry, s.hash)
	}
}

// fire handles the timer of the current key, and reports whether the key has expired.
func (l *lifetimes) fire() (hasExpired bool) {
	s := l.s
	if life := (*lifetime)(l.table.Get(s.entry, s.hash)); life == nil || life.Timer != s.firingAt {
		return false // a restore has dropped the values, and not the timers
	}
	p, _ := l.table.Update(s.entry, s.hash)
	life := (*lifetime)(p)
	if life.Timer < life.Expires {
		l.setTimer(life)
		return false
	}
	l.table.Delete(s.entry, s.hash)
	return true
}
