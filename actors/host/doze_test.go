package host

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/meter"
)

// TestDoze checks that a stir updates the time at once, and that beats keep their phase.
func TestDoze(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ms = time.Millisecond
		p, m := newPulse(env.NewClock(), meter.NewConditions()), newMetronome(5*ms)
		p.updateTime()
		doze := func(until, want time.Duration) {
			t.Helper()
			p.settle()
			m.await(t.Context(), m.origin.Add(until), p.wake)
			if got := time.Since(m.origin); got != want {
				t.Fatalf("a doze until %v ends at %v, want %v", until, got, want)
			}
		}
		doze(0, 5*ms)
		doze(100*ms, 100*ms)
		doze(151*ms, 155*ms)

		time.AfterFunc(42*ms, p.stir)
		doze(255*ms, 200*ms)
		if got := time.Duration(p.conditions.Up.Load()); got != 197*ms {
			t.Errorf("the stir has set the uptime to %v, want 197ms", got)
		}
		if first, second := p.settle(), p.settle(); first || !second {
			t.Errorf("after a stir, settle reports %v and %v, want false and true", first, second)
		}
	})
}
