package file

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestRewindAfterForgetting removes files that were read. Each checkpoint from then on refuses to be read again.
func TestRewindAfterForgetting(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"a.log", "b.log", "c.log"} {
		appendTo(t, filepath.Join(dir, name), name+"\n")
	}
	p, clock := followingAt(t, dir)
	clock.clock = time.Now()
	p.changeWhileDown(func() {})
	noError(t, p.source.CheckRewind(t.Context(), p.durable))

	for _, name := range []string{"a.log", "b.log"} {
		noError(t, os.Remove(filepath.Join(dir, name)))
		for range 15 {
			p.advance(clock, 10*time.Minute)
			// This checkpoint lacks the forgotten splits, and has no new ones yet.
			if err := p.source.CheckRewind(t.Context(), p.durable); err == nil {
				t.Fatalf("%d splits can be read again without %s", len(p.durable), name)
			}
			p.changeWhileDown(func() {})
		}
		err := p.source.CheckRewind(t.Context(), p.durable)
		if err == nil || !strings.Contains(err.Error(), `a.log" is gone`) {
			t.Errorf("got %v", err)
		}
	}
	if len(p.durable) != 2 || len(p.out) != 3 {
		t.Errorf("%d splits are left and %q were read, want c.log, the trace and each line once", len(p.durable), p.out)
	}
}
