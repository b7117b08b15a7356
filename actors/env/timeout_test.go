package env

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestWithTimeout compares the context and a derived one with those of package context.
func TestWithTimeout(t *testing.T) {
	why := errors.New("why")
	for name, end := range map[string]func(cancel, cancelParent func()){
		"expiry": func(_, _ func()) {}, "cancel": func(cancel, _ func()) { cancel() },
		"parent": func(_, cancelParent func()) { cancelParent() },
	} {
		virtual.Test(t, func(t *testing.T) {
			observe := func(with func(context.Context, time.Duration) (context.Context, context.CancelFunc)) [5]any {
				parent, cancelParent := context.WithCancelCause(t.Context())
				defer cancelParent(nil)
				ctx, cancel := with(parent, time.Minute)
				defer cancel()
				child, cancelChild := context.WithCancel(ctx)
				defer cancelChild()
				began := time.Now()
				end(cancel, func() { cancelParent(why) })
				<-child.Done()
				return [5]any{time.Since(began), ctx.Err(), context.Cause(ctx), child.Err(), context.Cause(child)}
			}
			if got, want := observe(WithTimeout), observe(context.WithTimeout); got != want {
				t.Errorf("%s: got %v, want %v", name, got, want)
			}
		})
	}
}

// TestPatience repeats work that takes five times the base of its timeout.
func TestPatience(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var p Patience
		try := func(work time.Duration) bool {
			ctx, cancel := p.WithTimeout(t.Context(), time.Second)
			defer cancel()
			Wait(ctx, work)
			return ctx.Err() == nil
		}
		for i, want := range []bool{false, false, false, true, true} {
			if got := try(5 * time.Second); got != want {
				t.Errorf("try %d: done is %v, want %v", i+1, got, want)
			}
		}
		for range 10 {
			try(time.Minute)
		}
		if d := p.Timeout(time.Second); d != 16*time.Second {
			t.Errorf("a hang has the timeout %v, want 16 s", d)
		}
		time.Sleep(2 * time.Hour)
		if d := p.Timeout(time.Second); d != time.Second {
			t.Errorf("after two hours the timeout is %v, want the base", d)
		}
	})
}
