package estimate

import (
	"testing"
	"time"
)

// TestStallsAreNotLearned gives each model the same sample many times, then one with a wait of 40 s, and then such
// samples only.
func TestStallsAreNotLearned(t *testing.T) {
	const usual = 50 * time.Millisecond
	var s Service
	var capture, persist Checkpoints
	for name, learn := range map[string]func(time.Duration) (predicted time.Duration){
		"service": func(took time.Duration) time.Duration {
			s.Observe(Work{Records: 100, Batches: 1, Busy: took})
			return FromSeconds(s.Seconds(100, 100))
		},
		"capture": func(took time.Duration) time.Duration {
			capture.Observe(Checkpoint{Capture: took})
			return capture.Predict(0, 0).Capture + capture.Predict(0, 0).HoldMargin
		},
		"persist": func(took time.Duration) time.Duration {
			persist.Observe(Checkpoint{Persist: took})
			return persist.Predict(0, 0).Persist
		},
	} {
		var before, after time.Duration
		for range 30 {
			before = learn(usual)
		}
		if after = learn(40 * time.Second); after != before {
			t.Errorf("%s: %v after a stall, and %v before", name, after, before)
		}
		for range 30 {
			after = learn(40 * time.Second)
		}
		if after < 20*time.Second {
			t.Errorf("%s: %v after a lasting change to 40s", name, after)
		}
	}
}
