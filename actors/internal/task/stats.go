package task

import (
	"time"

	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/actors/stats"
)

// Any goroutine may call the functions of this file while the task runs.

// Stats returns the current stats of the task.
func (t *Task) Stats() stats.Task {
	s := stats.Task{Vertex: t.Vertex.Name, Subtask: t.subtask, Host: t.env.Host, Source: t.source != nil}
	for _, stage := range t.chain.stages {
		isSink := stage.step.Sink != nil
		s.Steps = append(s.Steps, stage.step.Name)
		s.Sinks = append(s.Sinks, isSink)
		s.Fixed = append(s.Fixed, stage.step.Parallelism > 0)
		s.Sink = s.Sink || isSink
	}
	t.Meter.CopyTo(&s)
	if t.Meter.Preloading.Load() {
		s.Preloading = t.chain.stages[0].step.Source.Preload
		s.AwaitsPreload = !s.Preloading
	}
	for _, o := range t.chain.outputs {
		s.Edges = append(s.Edges, o.edge.ID)
	}
	wiring := t.wiring.Load()
	for _, channels := range wiring.outputs {
		receivers := make([]int, len(channels))
		for i, c := range channels {
			receivers[i] = c.Task
			limit := c.Limit.Load()
			s.CreditsHeld += int(max(0, limit.Minus(c.Sent.Load()).Batches))
			s.Credits += int(max(0, limit.Minus(c.Processed.Load()).Batches))
		}
		s.Outputs = append(s.Outputs, receivers)
	}
	for _, in := range wiring.inputs {
		s.Queued += int(in.InFlight().Batches)
	}
	s.Costs = t.Meter.Calls.Costs(len(s.Steps))
	s.Backlog = t.Meter.Backlog(t.env.Clock.Mono(), max(0, s.Queued-1)) // one of them is being processed
	if at, isOn := t.Meter.Uncommitted.Since(); isOn {
		s.Uncommitted = time.Duration(max(0, t.env.Clock.Mono()-at))
	}
	s.Hang = t.findHang(&s)
	return s
}

// BytesInFlight returns the bytes of the batches on the task's inputs.
func (t *Task) BytesInFlight() (sum int64) {
	for _, in := range t.wiring.Load().inputs {
		sum += in.InFlight().Bytes
	}
	return sum
}

// CurrentStep returns the step that is at work, as an index of the chain. It returns false while the task waits.
func (t *Task) CurrentStep() (step int, ok bool) {
	_, busy := t.Meter.Busy.Began.Since()
	_, blocked := t.Meter.Blocked.Began.Since()
	_, awaits := t.Meter.Awaiting.Began.Since()
	return int(t.Meter.Step.Load()), busy && !blocked && !awaits
}

// Totals are the meters of a task at one moment. The difference between two Totals is the work in between.
type Totals struct {
	Busy, Blocked, Saving, Aligning int64 // nanoseconds
	Ahead, limited                  int64 // nanoseconds in which MaxDrift, or the rate, has paused the source
	cpu, readers                    int64 // nanoseconds of CPU time
	Records, written                int64
	sent                            []int64 // records, by output
	states                          []stats.State
	latency                         stats.Latencies
	services                        []service // by step
	Steps                           []int64   // samples in which the step was at work
	Waits                           [][]int64 // nanoseconds without credit, by output and channel
}

// A service is the load of a step, with the nanoseconds in which it has waited for its calls.
type service struct {
	stats.Calling
	awaited int64
}

// callingSince returns the waits for services in a window that began with from.
func (t *Totals) callingSince(from *Totals, window time.Duration) (c stats.Calling) {
	var all, longest int64
	for i, s := range t.services {
		awaited := s.awaited - from.services[i].awaited
		all += awaited
		if awaited > longest {
			c, longest = s.Calling, awaited
		}
	}
	c.Waited = stats.Share(all, int64(window))
	return c
}

// Totals reads the meters. Steps has the number of samples in which each step was at work.
func (t *Task) Totals(now int64, steps []int64) Totals {
	m := t.Meter
	s := Totals{
		Busy: m.Busy.Read(now), Blocked: m.Blocked.Read(now), Saving: m.Capture.Load() + m.Encode.Load(),
		Aligning: m.Aligning.Read(now), Ahead: m.PausedByDrift.Read(now), limited: m.Limited.Read(now),
		cpu: m.CPU.Read(), readers: m.Readers.Read(), Records: m.RecordsIn.Load(),
		written: m.Written.Load(), Steps: append([]int64(nil), steps...), latency: m.Latency.Read(),
	}
	for _, o := range t.chain.outputs {
		s.sent = append(s.sent, o.sent.Load())
	}
	if states := m.States.Load(); states != nil {
		s.states = states.All
	}
	for _, stage := range t.chain.stages {
		load := stage.service.Read()
		load.Step = stage.step.Name
		s.services = append(s.services, service{load, stage.service.Awaited.Read(now)})
	}
	for _, channels := range t.wiring.Load().outputs {
		waits := make([]int64, len(channels))
		for i, c := range channels {
			waits[i] = c.Waited.Read(now)
		}
		s.Waits = append(s.Waits, waits)
	}
	return s
}

// Counts returns only the records, since the start of the task.
func (t *Totals) Counts() stats.Lately {
	return stats.Lately{Records: t.Records, Sent: t.sent, Written: t.written, Latency: t.latency}
}

// Since returns the shares of the task's activities in a window that began with from.
func (t *Totals) Since(from *Totals, window time.Duration) (l stats.Lately) {
	share := func(to, from int64) float64 { return stats.Share(to-from, int64(window)) }
	l.Blocked, l.Saving = share(t.Blocked, from.Blocked), share(t.Saving, from.Saving)
	l.Calling = t.callingSince(from, window)
	l.Working = max(0, share(t.Busy, from.Busy)-l.Blocked-l.Saving-l.Calling.Waited)
	l.Aligning = share(t.Aligning, from.Aligning)
	l.PausedByDrift, l.Limited = share(t.Ahead, from.Ahead), share(t.limited, from.limited)
	l.Records, l.Spilling = t.Records-from.Records, stats.SpillingSince(from.states, t.states, window)
	l.Written, l.Latency = t.written-from.written, t.latency.Since(from.latency)
	for i, n := range t.sent {
		l.Sent = append(l.Sent, n-from.sent[i])
	}
	l.CPUs, l.Readers = -1, -1 // unknown
	if meter.ThreadsTimed {
		l.CPUs = min(l.Working+l.Saving, share(t.cpu, from.cpu))
		l.Readers = max(0, float64(t.readers-from.readers)) / float64(window)
	}

	var samples int64
	for i, n := range t.Steps {
		samples += n - from.Steps[i]
	}
	for i, n := range t.Steps {
		l.Steps = append(l.Steps, l.Working*stats.Share(n-from.Steps[i], max(1, samples)))
	}
	for i, channels := range t.Waits {
		l.BlockedByOutput = append(l.BlockedByOutput, make([]float64, len(channels)))
		if len(from.Waits[i]) != len(channels) { // the parallelism has changed since
			continue
		}
		for j, n := range channels {
			l.BlockedByOutput[i][j] = share(n, from.Waits[i][j])
		}
	}
	return l
}
