package dataflow

import (
	"fmt"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Expire removes a key d of event time after its last record. It is an option of
// [Rolling], [Fold], [Upsert] and [Over]. A table emits the deletion of the row, with the time
// of expiry as its event time. A record at that time or later starts anew.
//
// Expire implies [InOrder], so results depend neither on speed nor on parallelism, and
// wait for the watermark. A late record extends the life of its key from the watermark.
// When the input ends, so does event time: all rows are deleted, each at its own time.
//
// The option may be added between runs, and d may change. Either takes effect for a key
// with its next record at the latest. Except for Over, removing the option requires a restore
// that allows state to be dropped; the rows stay.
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
func addExpiring(in port, s *plan.Step, spec *process.Spec, new func() *process.Operator, opts []Option) port {
	d, expires := settingOf(opts, expire).(time.Duration)
	if expires {
		opts = append(slices.Clip(opts), InOrder())
		s.Kind += fmt.Sprintf(", expire %v,", d)
	}
	if expires && d <= 0 {
		in.g.Fail(s.Name, fmt.Errorf("keys expire after %v; want more than 0", d))
	}
	in.g.WarnIfTiny(s.Name, "option Expire", d)
	spec.Expire, s.MakesOrder = d, true
	return addProcessor(s, spec.Out, new, []port{in}, takes(opts, expire))
}
