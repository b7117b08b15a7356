package lead

import (
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
)

func TestRest(t *testing.T) {
	heavy := &checkpoint{
		injected: time.Minute, turnover: turnover{1, map[string]int64{"small": 2, "shares": 50_000}},
		manifest: &snapshot.Manifest{},
	}
	for name, c := range map[string]struct {
		after     time.Duration
		isAwaited bool
		isOn      bool
	}{
		"soon after":     {5 * time.Second, false, true},
		"a client waits": {5 * time.Second, true, false},
		"over":           {10 * time.Second, false, false},
	} {
		var r rest
		r.charge(heavy)
		r.isAwaited = c.isAwaited // while the commit is still under way
		r.advance(time.Minute+time.Second/2, false)
		r.advance(time.Minute+time.Second, true)
		r.advance(time.Minute+c.after, true)
		if r.isOn != c.isOn || r.cause.Step != "shares" {
			t.Errorf("%s: the rest for %q is on: %v", name, r.cause.Step, r.isOn)
		}
	}

	var r rest
	heavy.manifest.Steps = []snapshot.StepRecord{{Name: "shares", Fill: 1}}
	r.charge(heavy)
	if r.isOn {
		t.Error("a fill has begun a rest")
	}
}
