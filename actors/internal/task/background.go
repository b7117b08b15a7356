package task

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// notified is a message to a task from a goroutine of one of its operators.
type notified struct{}

// goroutines are what a task has for the goroutines of its operators.
type goroutines struct {
	ctx        context.Context // nil before the first one
	cancel     context.CancelFunc
	isNotified atomic.Bool // the mailbox has a notified message, and it never has two

	timer *time.Timer // interrupts a wait for them; nil before the first wait
	due   int64       // of the timer, monotonic; 0 if it is not set
}

// end ends the context of the goroutines.
func (g *goroutines) end() {
	if g.cancel != nil {
		g.cancel()
	}
}

// handleNotified wakes the operators whose alarms are due. It resets isNotified first, so no later notice is lost.
func (t *Task) handleNotified() error {
	t.goroutines.isNotified.Store(false)
	if !t.isRunning() {
		return nil
	}
	return t.chain.head().wake(t.env.Clock.Now())
}

// A background implements [operator.Background] for a step.
type background struct {
	task  *Task
	stage *stage
}

func (b background) Go(f func(ctx context.Context)) {
	g := &b.task.goroutines
	if g.ctx == nil {
		g.ctx, g.cancel = context.WithCancel(b.task.env.Ctx)
	}
	ctx := g.ctx
	b.task.env.Go(func() { f(ctx) })
}

func (b background) Notify() {
	if flag := &b.task.goroutines.isNotified; !flag.Load() && !flag.Swap(true) {
		b.task.Send(notified{})
	}
}

func (b background) Shared(create func() any) any {
	v, _ := b.task.env.shared.LoadOrStore(b.stage.step.Name, create())
	return v
}

// Await takes no messages, so it does their most urgent work: neither results nor the task's part of a checkpoint must
// wait for a later call.
func (b background) Await(ready <-chan struct{}) error {
	t := b.task
	for {
		select {
		case <-ready:
			return nil
		default:
		}
		if t.checkpoints.encodeWhileWaiting() {
			continue
		}
		if isReady, err := b.wait(ready); isReady || err != nil {
			return err
		}

		if err := b.checkHung(); err != nil {
			return err
		}
		for _, next := range b.stage.next {
			if err := next.wake(t.env.Clock.Now()); err != nil {
				return err
			}
		}
		if err := t.chain.flush(); err != nil {
			return err
		}
	}
}

// wait waits for ready, but at most for a control period, or for the linger time if records are to be sent.
func (b background) wait(ready <-chan struct{}) (isReady bool, err error) {
	t, g, service := b.task, &b.task.goroutines, &b.stage.service
	began, limit := t.env.Clock.Mono(), t.env.ControlPeriod
	if t.chain.hasUnsent() {
		limit = t.env.Linger
	}
	if g.timer == nil {
		g.timer = time.NewTimer(limit)
	}
	if due := began + int64(limit); g.due == 0 || due < g.due {
		g.due = due
		g.timer.Reset(limit)
	}

	if c := b.stage.caller; c != nil {
		load := c.Load()
		service.SetLoad(load)
		outer := t.Meter.Calls.Swap(meter.NewCall(max(0, began-int64(load.Silent)), load.Open*load.Size))
		defer t.Meter.Calls.Swap(outer)
	}
	var early <-chan *persisted
	if p := cmp.Or(t.checkpoints.logged, t.checkpoints.part); p != nil {
		early = p.early
	}
	t.Meter.Awaiting.Begin(began)
	service.Awaited.Begin(began)
	select {
	case <-ready:
		isReady = true
	case <-g.timer.C:
		g.due = 0
	case q := <-t.questions.waiting:
		t.answer(q)
	case result := <-early:
		t.checkpoints.acknowledge(result)
	case <-t.stop:
		err = operator.ErrStopped
	}
	took := t.env.Clock.Mono() - began
	service.Awaited.End(took)
	t.Meter.Awaiting.End(took)
	return isReady, err
}

// A service hangs if no call has returned for minHang, and for hangFactor times their usual time.
const minHang, hangFactor = 5 * time.Second, 10

// checkHung gives up the final checkpoint of a stop if the service hangs. The stop would only wait for its timeout.
func (b background) checkHung() error {
	if b.stage.caller == nil || !b.task.env.Conditions.Stops.Load() {
		return nil
	}
	load := b.stage.caller.Load()
	if load.Silent < max(minHang, hangFactor*load.Latency) {
		return nil
	}
	return message.AtStep(fmt.Errorf("none of its %d open calls has returned for %v; the next run makes them again",
		load.Open, load.Silent.Round(time.Second)), b.stage.step.Name, message.Hung)
}
