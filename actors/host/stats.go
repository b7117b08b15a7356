package host

import (
	"runtime"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/internal/task"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/actors/stats"
)

// report returns the current stats of the host's tasks, sources and sinks. Any goroutine may call it.
func (d *deployment) report() message.Report {
	r := message.Report{
		Attempt: d.order().Attempt, Interval: time.Duration(d.env.Conditions.Interval.Load()),
		Host:        max(0, slices.Index(d.order().Hosts, d.host.Name)),
		RestoreTime: time.Duration(d.env.Conditions.RestoreTime.Load()), Damage: d.host.damage(),
	}
	d.connectors.Report(&r)
	if s := d.env.Spill; s != nil {
		r.Spill.Used, r.Spill.Size = s.Bytes()
	}
	r.Rooms = d.rooms(r.Spill.Used)

	d.mu.Lock()
	defer d.mu.Unlock()
	for _, t := range d.topology.Load().tasks {
		r.Tasks = append(r.Tasks, message.TaskReport{ID: t.ID, Task: t.Stats()})
		r.InFlight += t.BytesInFlight()
	}
	r.Left = d.left
	addRates(&r, d.samples, runtime.GOMAXPROCS(0))
	r.Process.MachineCPUs = runtime.NumCPU()
	if n := len(d.samples); n > 0 {
		r.Process.Memory = d.samples[n-1].memory
	}
	return r
}

// A sample has the meters of an attempt at one moment. All values but memory and lag only grow.
type sample struct {
	at                      int64         // monotonic
	used                    time.Duration // CPU time
	waited                  float64       // seconds that threads and goroutines were ready to run and did not run
	worked, collected       float64       // CPU time in seconds, as the Go runtime measures it
	machineBusy, machineAll int64
	lag                     time.Duration // by which the reading of these five precedes at
	memory                  int64         // bytes
	tasks                   map[message.TaskID]task.Totals
}

// setSystem adds the meters that all jobs share to a sample that is taken now.
func (s *sample) setSystem(m meter.System, now time.Time) {
	s.waited, s.worked, s.collected = m.Waited, m.Worked, m.Collected
	s.machineBusy, s.machineAll, s.lag = m.MachineBusy, m.MachineAll, now.Sub(m.At)
}

const (
	// samplePeriods is the number of control periods from one sample to the next.
	samplePeriods = 10
	// maxSamples is the number of samples to keep. They cover ten seconds by default, so that two reports in a row
	// differ little.
	maxSamples = 11
	// minSamples is the number of samples that are enough for rates.
	minSamples = 4
)

// addSample keeps a sample and drops the oldest one. The samples are only of the current attempt, after its start.
func (d *deployment) addSample(s sample) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.samples = appendSample(d.samples, s)
}

func appendSample(all []sample, s sample) []sample {
	return append(all[max(0, len(all)-maxSamples+1):], s)
}

// addRates adds to a report the rates between the oldest sample and the latest.
func addRates(r *message.Report, samples []sample, cpus int) {
	if len(samples) < minSamples {
		return
	}
	from, to := &samples[0], &samples[len(samples)-1]
	window := time.Duration(to.at - from.at)
	if window <= 0 {
		return
	}

	r.Measured, r.Process = window, to.process(from, cpus)
	for i := range r.Tasks {
		t := &r.Tasks[i]
		before, known := from.tasks[t.ID]
		if now, ok := to.tasks[t.ID]; ok && known {
			t.Lately = now.Since(&before, window)
		} else if ok { // it has joined since: it has no shares yet, but its records count
			t.Lately = now.Counts()
		}
	}
}

// process returns the use of the CPUs since an earlier sample.
func (s *sample) process(from *sample, cpus int) stats.Process {
	seconds := time.Duration(s.at - from.at).Seconds()
	p := stats.Process{
		Used: (s.used - from.used).Seconds() / seconds, May: cpus, Machine: -1,
		Waited: max(0, s.waited-from.waited) / (seconds - (s.lag - from.lag).Seconds()),
	}
	if all := s.machineAll - from.machineAll; all > 0 {
		p.Machine = stats.Share(s.machineBusy-from.machineBusy, all)
	}
	if worked := s.worked - from.worked; worked > 0 {
		p.Collector = min(1, max(0, (s.collected-from.collected)/worked))
	}
	return p
}

// A sampler reads the meters of tasks. Only the goroutine of the clock uses it.
type sampler struct {
	tasks   []sampledTask
	periods int // control periods
}

type sampledTask struct {
	*task.Task
	steps []int64 // how often each step was at work
}

func newSampler() *sampler { return &sampler{periods: samplePeriods - 1} }

// setTasks sets the tasks to sample. Tasks that stay keep their counts.
func (s *sampler) setTasks(tasks []*task.Task) {
	before := s.tasks
	s.tasks = make([]sampledTask, len(tasks))
	for i, t := range tasks {
		s.tasks[i] = sampledTask{t, make([]int64, len(t.Vertex.Steps))}
		if known := slices.IndexFunc(before, func(b sampledTask) bool { return b.Task == t }); known >= 0 {
			s.tasks[i] = before[known]
		}
	}
}

// observeSteps counts the steps that are at work now.
func (s *sampler) observeSteps() {
	for _, t := range s.tasks {
		if step, ok := t.CurrentStep(); ok {
			t.steps[step]++
		}
	}
}

// isDue reports whether to take a sample now that some more control periods have ended.
func (s *sampler) isDue(periods int) bool {
	s.periods += periods
	isDue := s.periods >= samplePeriods
	s.periods %= samplePeriods
	return isDue
}

// read takes a sample.
func (s *sampler) read(now int64, used time.Duration, memory int64) sample {
	r := sample{at: now, used: used, memory: memory, tasks: map[message.TaskID]task.Totals{}}
	for _, t := range s.tasks {
		r.tasks[t.ID] = t.Totals(now, t.steps)
	}
	return r
}
