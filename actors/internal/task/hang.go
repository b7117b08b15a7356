package task

import (
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/actors/stats"
)

// Code hangs if it has not returned for hangTime, and for four times as long as usual.
const hangTime = 15 * time.Second

// A watchdog finds code of a task that does not return. It compares meters that the task has anyway, from one report to
// the next, and reads stacks only when these stand still. Times are uptimes, so a pause of the process is no hang.
type watchdog struct {
	mu        sync.Mutex
	goroutine string // of the task
	work      work
	message   time.Duration // when the task was first seen at its present message
	progress  time.Duration // when work last changed
	hang      stats.Hang    // as of the latest look at the stacks
}

// work changes when a task gets on with a message.
type work struct {
	began        int64
	call         meter.Call
	sent, waited int64
}

// watch must be called on the goroutine of the task.
func (w *watchdog) watch() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.goroutine = env.GoroutineID()
}

// findHang returns the code of the task that hangs, or nil. Any goroutine may call it.
func (t *Task) findHang(s *stats.Task) *stats.Hang {
	w, m := &t.watchdog, t.Meter
	w.mu.Lock()
	defer w.mu.Unlock()
	up, mono := time.Duration(t.env.Conditions.Up.Load()), t.env.Clock.Mono()
	began, isBusy := m.Busy.Began.Since()
	now := work{began, m.Calls.Current(), s.RecordsOut, m.Blocked.Read(mono) + m.Awaiting.Read(mono)}
	if !isBusy || now.began != w.work.began {
		w.message = up
	}
	if _, isAtWork := t.CurrentStep(); !isAtWork || now != w.work {
		w.progress = up
	}
	w.work = now

	if h := t.findSilentCall(); h != nil {
		return h
	}
	b, isTask := s.Backlog, func(g env.Goroutine) bool { return g.ID == w.goroutine }
	if stood := up - w.progress; stood >= max(hangTime, 4*s.Costs[b.Step].Of(b.Called)) {
		h := w.look(t, stats.Hang{Step: s.Steps[b.Step], In: stats.InStep, Lasted: stood}, isTask)
		if s.Opened || h.At != "" { // a restore may take long
			return h
		}
	} else if busy := up - w.message; busy >= hangTime && s.Opened {
		// Timers that set each other may emit records for ever, which looks like progress.
		i := slices.IndexFunc(t.chain.stages, func(x *stage) bool { return x.step.ByEventTime })
		h := w.look(t, stats.Hang{Step: s.Steps[max(0, i)], In: stats.InTimers, Lasted: busy},
			func(g env.Goroutine) bool { return isTask(g) && firesTimers(g) })
		if h.State != "" {
			return h
		}
	}
	return m.HungReader.Load()
}

func firesTimers(g env.Goroutine) bool { return g.Calls("process.(*Operator).fireEvent") }

// findSilentCall returns the first step whose service answers none of its open calls, or nil.
func (t *Task) findSilentCall() *stats.Hang {
	for _, s := range t.chain.stages {
		if silent := s.service.Silence(); silent >= max(hangTime, 4*s.service.Read().Latency) {
			h := stats.Hang{Step: s.step.Name, In: stats.InService, Lasted: silent}
			return t.watchdog.look(t, h, func(g env.Goroutine) bool {
				return g.Parent == t.watchdog.goroutine && g.Calls("call.(*workers).attempt")
			})
		}
	}
	return nil
}

// look adds the place of a goroutine to a hang. It reads the stacks again whenever the hang has doubled its time.
func (w *watchdog) look(t *Task, h stats.Hang, isWanted func(env.Goroutine) bool) *stats.Hang {
	if last := w.hang; h.In != last.In || h.Lasted < last.Lasted || h.Lasted >= 2*last.Lasted {
		g := t.env.stacks.Find(isWanted)
		w.hang = stats.Hang{Step: h.Step, In: h.In, Lasted: h.Lasted, State: g.State, At: g.UserLine()}
	}
	h.State, h.At = w.hang.State, w.hang.At
	return &h
}

// A reader that hangs is as silent as one without input; only its stack differs. It counts as hanging if two looks find
// it at the same line of the user's code, where it does not wait for input.

// maxGoroutines is the number of goroutines up to which a silent reader is worth stopping the process.
const maxGoroutines = 1000

// A suspicion is the result of the stack samples of a silent reader.
type suspicion struct {
	looks     int
	state, at string // "" if it waits for input
}

// findHungReader returns the hang of a split's reader, or nil.
func (s *source) findHungReader(split *openSplit, silence time.Duration) *stats.Hang {
	x := &split.suspicion
	if silence < hangTime*2/3 {
		*x = suspicion{}
	} else if x.looks == 0 || x.looks == 1 && x.at != "" && silence >= hangTime {
		var g env.Goroutine
		if id := split.goroutine.Load(); id != nil && runtime.NumGoroutine() <= maxGoroutines {
			g = s.env.stacks.Find(func(g env.Goroutine) bool { return g.ID == *id && !awaitsInput(g) })
		}
		if x.looks++; x.looks == 1 {
			x.state, x.at = g.State, g.UserLine()
		} else if g.UserLine() != x.at {
			x.at = ""
		}
	}
	if x.looks < 2 || x.at == "" {
		return nil
	}
	return &stats.Hang{Step: s.step.Name, In: stats.InReader, Lasted: silence, State: x.state, At: x.at}
}

// awaitsInput reports whether the goroutine of a reader may be waiting for input in the user's code. It is not if it
// waits for a lock or for nothing, or if that code decodes a line or returns an event time.
func awaitsInput(g env.Goroutine) bool {
	isStuck := func(state string) bool { return strings.Contains(g.State, state) }
	return !slices.ContainsFunc([]string{"Mutex", "nil chan", "no cases"}, isStuck) &&
		!g.Calls("operator.(*Intake") && !g.Calls("lines.(*Reader).add")
}
