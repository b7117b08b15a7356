package stats

const (
	// mainShare is the share from which on an activity counts as the main part of another one.
	mainShare = 0.5

	// spare is the ratio of the other subtasks' average work to a task's below which they have time to spare.
	spare = 0.7

	// All CPUs count as busy if this process uses the share busyProcess of its limit, or if all programs
	// together use the share busyMachine of the machine. If this process has waited for CPUs,
	// busyMachineWaiting is enough.
	busyProcess        = 0.9
	busyMachine        = 0.95
	busyMachineWaiting = 0.9

	// busyReaders is the ratio of the readers' CPU time to the time in which the source waits for them. From
	// this ratio on the readers work all the time.
	busyReaders = 0.7
)

// busiestStep returns the step that takes most of the task's working time, and whether it is a sink.
func (t *Task) busiestStep() (step string, sink bool) {
	if len(t.Steps) == 0 {
		return t.Vertex, t.Sink
	}
	i := t.busiest()
	return t.Steps[i], i < len(t.Sinks) && t.Sinks[i]
}

// busiest returns the index of the step that takes most of the task's working time.
func (t *Task) busiest() (step int) {
	for i, part := range t.Lately.Steps {
		if part > t.Lately.Steps[step] {
			step = i
		}
	}
	return step
}

// computes reports whether CPU time is the main part of some working time. It returns true if the CPU
// time is unknown.
func computes(cpu, worked float64) bool { return cpu < 0 || cpu >= mainShare*worked }

// cpusBusy reports whether no CPU is idle. Process has the stats of the task's host.
func (s Job) cpusBusy() bool {
	p := &s.Process
	return p.usesAllCPUs() || p.Machine >= busyMachine ||
		p.Machine >= busyMachineWaiting && p.Waited >= notable
}

func (p *Process) usesAllCPUs() bool { return p.May > 0 && p.Used >= busyProcess*float64(p.May) }

// However busy the CPUs are, work only waits if the ratio of its CPU time to its working time is below onlyWaits. It
// mostly waits below mostlyWaits.
const onlyWaits, mostlyWaits = 0.01, 0.1

// lacksCPU reports whether work that used so much CPU time would go faster with more CPUs: none is idle, and
// the main part of the work was computing or waiting for a CPU. The wait is known only for the whole process. Work that
// mostly waits has at most twice the part of it that it has of the CPU time.
func (s Job) lacksCPU(cpu, worked float64) bool {
	if cpu < 0 || !s.cpusBusy() {
		return s.cpusBusy()
	}
	waited := s.Process.Waited
	if cpu < mostlyWaits*worked {
		waited *= min(1, 2*cpu/s.Process.Used)
	}
	return cpu > onlyWaits*worked && computes(cpu+waited, worked)
}

// collectsMuch reports whether garbage collection takes a notable part of the CPU time, and the process uses
// more than half a CPU or none is idle. It returns false while other programs keep the machine busy, because
// the runtime then counts their time as collection.
func (s Job) collectsMuch() bool {
	p := &s.Process
	othersBusy := p.Machine >= busyMachine && p.Used < busyProcess*float64(p.May)
	return p.Collector > notable && (p.Used >= 0.5 || s.cpusBusy()) && !othersBusy
}

// waitsForCollector reports whether the main part of a task's work is computing, or waiting for the collector, which
// stops goroutines that allocate faster than it marks.
func (s Job) waitsForCollector(l *Lately) bool {
	if l.CPUs < mostlyWaits*l.Working {
		return s.collectsMuch() && l.CPUs < 0
	}
	return s.collectsMuch() && computes(l.CPUs+s.Process.Collector*s.Process.Used, l.Working)
}

// skew reports whether a task gets far more records than the other subtasks of its vertex, while they have time to
// spare. If so, it returns the number of subtasks and the task's share of their records. Otherwise it returns 1 and
// 1.
func (s Job) skew(task int) (subtasks int64, part float64) {
	t := &s.Tasks[task]
	var records int64
	var work float64
	for _, other := range s.Tasks {
		isMeasured := len(other.Lately.Steps) == len(t.Lately.Steps) // a task that has just joined is not
		if other.Vertex == t.Vertex && isMeasured {
			subtasks++
			records += other.Lately.Records
			work += other.Lately.Working
		}
	}
	if subtasks == 1 || records == 0 {
		return 1, 1
	}

	const uneven = 1.3 // ratio to the average share of records
	part = float64(t.Lately.Records) / float64(records)
	othersWork := (work - t.Lately.Working) / float64(subtasks-1)
	if part < uneven/float64(subtasks) || othersWork > spare*t.Lately.Working {
		return 1, 1
	}
	return subtasks, part
}

// savingShare returns the share of time in which a task saves state. It prefers the cost of the last checkpoint,
// because there may have been none in the time that was measured.
func (s Job) savingShare(t *Task) float64 {
	if g := &t.Governed; g.LastID > 0 && s.Checkpoints.Interval > 0 {
		return Share(int64(g.Last.Capture+g.Last.Encode), int64(s.Checkpoints.Interval))
	}
	return t.Lately.Saving
}
