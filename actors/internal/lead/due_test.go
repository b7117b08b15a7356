package lead

import (
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/message"
)

// newRunning returns the coordinator of one task, whose first checkpoint is due at second 10.
func newRunning() *coordinator {
	c := newCoordinator(CheckpointConfig{Interval: 10 * time.Second, Next: 1}, []message.TaskID{{}})
	c.tick(time.Unix(0, 0))
	return c
}

// completeCurrent takes the checkpoint under way to its end.
func completeCurrent(c *coordinator) {
	c.handleAcked(message.TaskID{}, c.current(), false)
	c.handleSaved(c.current(), nil)
}

func wantCurrent(t *testing.T, c *coordinator, want uint64, when string) {
	t.Helper()
	if got := c.current(); got != want {
		t.Fatalf("%s: checkpoint %d is under way, want %d", when, got, want)
	}
}

// demands are the events that start a checkpoint before it is due.
var demands = map[string]func(*coordinator) []command{
	"urge":      (*coordinator).urge,
	"request":   (*coordinator).requestCheckpoint,
	"move":      (*coordinator).holdAfterNext,
	"stop":      (*coordinator).stop,
	"end":       (*coordinator).endInput,
	"savepoint": func(c *coordinator) []command { return c.requestSavepoint(Savepoint{}) },
}

func TestUrgedCheckpoints(t *testing.T) {
	c := newRunning()
	c.urge()
	wantCurrent(t, c, 1, "urged before the interval has passed")
	c.urge()
	c.urge()
	wantCurrent(t, c, 1, "urged during a checkpoint")
	completeCurrent(c)
	wantCurrent(t, c, 2, "after a checkpoint whose barrier came before the urgent records")
	completeCurrent(c)
	wantCurrent(t, c, 0, "after a checkpoint that covers both")
}

func TestDeferralStopsOnlyPeriodicCheckpoints(t *testing.T) {
	for name, demand := range demands {
		c := newRunning()
		c.isDeferred = true
		c.tick(time.Unix(60, 0))
		wantCurrent(t, c, 0, "deferred")
		if due := c.nextDue(); !due.IsZero() {
			t.Fatalf("a deferred checkpoint is due at %v", due)
		}
		demand(c)
		wantCurrent(t, c, 1, "deferred, after "+name)
	}

	c := newRunning()
	c.isDeferred = true
	c.tick(time.Unix(60, 0))
	c.isDeferred = false
	c.tick(time.Unix(61, 0))
	wantCurrent(t, c, 1, "no longer deferred")
}

func TestHoldWithholdsAllCheckpoints(t *testing.T) {
	for name, demand := range demands {
		c := newRunning()
		c.hold()
		demand(c)
		wantCurrent(t, c, 0, "held, after "+name)
		c.release(c.tasks)
		wantCurrent(t, c, 1, "released, after "+name)
	}
}

func TestPublishingRestartsTimeout(t *testing.T) {
	c := newRunning()
	c.cfg.Timeout = 5 * time.Second
	c.requestCheckpoint()
	c.tick(time.Unix(4, 0))
	c.handlePublishing()
	c.tick(time.Unix(8, 0))
	wantCurrent(t, c, 1, "4 s after results have flowed")
	c.tick(time.Unix(9, 0))
	wantCurrent(t, c, 0, "5 s after results have flowed")
}
