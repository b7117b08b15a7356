package snapshot

import (
	"testing"
	"time"
)

// TestBoundsOfPast takes many checkpoints, each of which replaces one segment and keeps another.
func TestBoundsOfPast(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		interval   time.Duration
		log        int64
		segment    uint32
		isIdle     bool
		wantClosed int
	}{
		"time":   {interval: 10 * time.Second, wantClosed: 90},
		"pauses": {interval: 24 * time.Hour, wantClosed: 15},
		"count":  {interval: time.Millisecond, wantClosed: maxSpans},
		"logs":   {interval: time.Second, log: 100 << 20, wantClosed: 5},
		"state":  {interval: time.Second, segment: 200 << 20, wantClosed: 2},
		"idle":   {interval: time.Second, isIdle: true},
	} {
		var p Past
		for i := range uint64(maxSpans + 10) {
			id := 10*i + 1
			m := (&Manifest{Info: Info{ID: id, Created: time.Unix(0, 0).Add(time.Duration(i) * c.interval)}}).
				withOnly([]Ref{{Checkpoint: 1, Bytes: 1 << 30}, {Checkpoint: id, Bytes: c.segment}})
			p = p.Next(m, SpanEnd{Last: id - 1, LogBytes: c.log, HasOutput: !c.isIdle})
		}
		if got := len(p.Spans) - 1; got != c.wantClosed {
			t.Errorf("%s: got %d spans before the checkpoint, want %d", name, got, c.wantClosed)
		}
	}
}
