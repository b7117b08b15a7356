package stats

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"
)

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

// describeWork returns how much a task works.
func (s Job) describeWork(t *Task) string {
	l := &t.Lately
	text := fmt.Sprintf("works %s of the time", percent(l.Working))
	work := l.Working * s.Measured.Seconds()
	if l.Working > notable {
		text += fmt.Sprintf(" and does %.0f records a second while it works", float64(l.Records)/work)
	}
	return text
}

// describeSteps returns how much a task works, for which step most, and whether it computes or waits meanwhile.
func (s Job) describeSteps(t *Task) string {
	l := &t.Lately
	text := s.describeWork(t)
	step, _ := t.busiestStep()
	if len(l.Steps) > 1 && l.Working > 0 {
		text += fmt.Sprintf(", %s of that in %s", percent(slices.Max(l.Steps)/l.Working), step)
	}
	if l.CPUs >= 0 && !computes(l.CPUs, l.Working) {
		text += fmt.Sprintf("; it computes %s of the time and waits for the rest", percent(l.CPUs))
	}
	if cost, isSlow := t.slowCost(); isSlow {
		text += fmt.Sprintf("; %s takes %v", step, cost)
	}
	return text
}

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

// explainBusy explains a task that works all the time, or half of the time while no CPU is idle.
func (s Job) explainBusy(h *Hop) {
	t := &s.Tasks[h.Task]
	l := &t.Lately
	subtasks, part := s.skew(h.Task)
	switch {
	case s.savingShare(t) > notable:
		s.explainSaving(h)
	case l.Spilling.Waited > notable:
		s.explainSpilling(h)
	case s.waitsForCollector(l):
		s.explainCollector(h)
	case s.lacksCPU(l.CPUs, l.Working):
		s.explainCPU(h)
	case s.explainUneven(h):
	case subtasks > 1:
		h.explain(CauseHotKey, "a finer key, or an aggregation before it; more subtasks would not",
			"%s; it gets %s of the records of %d subtasks", s.describeSteps(t), percent(part), subtasks)
	default:
		h.explain(CauseService, "a cheaper step, or more subtasks (-parallelism)", "%s", s.describeSteps(t))
		if _, sink := t.busiestStep(); sink {
			h.Cause, h.Help = CauseSink, sinkRemedy(l)+", or more subtasks (-parallelism)"
		}
	}
}

// sinkRemedy returns the remedy for a sink that works all the time.
func sinkRemedy(l *Lately) string {
	switch {
	case l.CPUs < 0:
		return "a faster destination or a cheaper encoding"
	case computes(l.CPUs, l.Working):
		return "a cheaper encoding"
	}
	return "a faster destination"
}

// computes reports whether CPU time is the main part of some working time. It returns true if the CPU
// time is unknown.
func computes(cpu, worked float64) bool { return cpu < 0 || cpu >= mainShare*worked }

// cpusBusy reports whether no CPU is idle. Process has the stats of the task's host.
func (s Job) cpusBusy() bool {
	p := &s.Process
	return p.May > 0 && p.Used >= busyProcess*float64(p.May) || p.Machine >= busyMachine ||
		p.Machine >= busyMachineWaiting && p.Waited >= notable
}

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

// explainCPU names the processes that keep a task from getting a CPU.
func (s Job) explainCPU(h *Hop) {
	p := &s.Process
	text := fmt.Sprintf("all CPUs are busy: this process uses %.1f of %d", p.Used, p.May)
	if p.Waited > notable {
		text += fmt.Sprintf(" and has work for %.1f more", p.Waited)
	}
	if p.Used < busyProcess*float64(p.May) {
		text += fmt.Sprintf(", and the machine's are in use %s of the time", percent(p.Machine))
	}
	consumers := s.consumers(h.Host)
	if largest := describeLargest(consumers); largest != "" {
		text += "; of what this process uses, most is for " + largest
	}

	h.explain(CauseCPU, s.cpuRemedy(h, consumers), "%s; %s", s.describeWork(&s.Tasks[h.Task]), text)
	if subtasks, part := s.skew(h.Task); subtasks > 1 {
		h.Why += fmt.Sprintf("; it gets %s of the records of %d subtasks", percent(part), subtasks)
	}
}

// cpuRemedy returns the remedy for a task that lacks CPUs.
func (s Job) cpuRemedy(h *Hop, consumers []consumer) string {
	p := &s.Process
	if p.Used < busyProcess*float64(p.May) && p.Used < p.Machine*float64(p.MachineCPUs)/2 {
		return "more or faster CPUs, or less work in other programs on the machine"
	}
	largest := strconv.Quote(h.Step)
	if len(consumers) > 0 {
		var all []int
		for i := range consumers {
			all = append(all, i)
		}
		largest = consumers[firstOfLargest(all, func(i int) float64 { return consumers[i].used })].work
	}
	return "more or faster CPUs, or less work in " + largest
}

// A consumer uses CPUs.
type consumer struct {
	name string  // a vertex, its readers, or the garbage collector
	work string  // the work that could be reduced
	used float64 // average number of CPUs
}

// consumers returns the consumers of a host's CPUs, in the order of tasks.
func (s Job) consumers(host string) []consumer {
	var all []consumer
	add := func(name, work string, used float64) {
		i := slices.IndexFunc(all, func(c consumer) bool { return c.name == name })
		switch {
		case i >= 0:
			all[i].used += max(0, used)
		case used > 0:
			all = append(all, consumer{name, work, used})
		}
	}

	for _, t := range s.Tasks {
		if t.Host != host {
			continue
		}
		step, _ := t.busiestStep()
		add(t.Vertex, strconv.Quote(step), t.Lately.CPUs)
		if t.Source {
			add("the readers of "+t.Vertex, fmt.Sprintf("the readers of %q", t.Vertex), t.Lately.Readers)
		}
	}
	add("the garbage collector", "the garbage collector (more memory, -memory or GOGC, or fewer allocations)",
		s.Process.Collector*s.Process.Used)
	return all
}

// describeLargest names up to three of the largest consumers.
func describeLargest(consumers []consumer) string {
	consumers = slices.Clone(consumers)
	slices.SortStableFunc(consumers, func(a, b consumer) int { return cmp.Compare(b.used, a.used) })
	var names []string
	for _, c := range consumers[:min(3, len(consumers))] {
		if c.used >= 0.05 {
			names = append(names, fmt.Sprintf("%s (%.2f)", c.name, c.used))
		}
	}
	return strings.Join(names, ", ")
}

// explainReaders explains a source that waits only for its readers.
func (s Job) explainReaders(h *Hop) {
	t := &s.Tasks[h.Task]
	l := &t.Lately
	waited := l.Dry()
	text := fmt.Sprintf("reads %.0f records a second and waits for its readers %s of the time",
		float64(l.Records)/s.Measured.Seconds(), percent(waited))
	if l.Readers >= 0 {
		text += fmt.Sprintf(", which use %.2f CPUs", l.Readers)
	}

	readersBusy := l.Readers >= busyReaders*waited
	switch {
	case readersBusy && s.collectsMuch():
		s.explainCollector(h)
	case s.lacksCPU(l.Readers, waited):
		s.explainCPU(h)
	case readersBusy || l.Readers >= notable:
		h.explain(CauseReader, "a cheaper parse, or more splits at a time: more files or file.Splits, and -parallelism",
			"%s: %s", text, s.describeReaders(l, waited))
		h.KeepsUp = l.Readers+s.Process.Waited < busyReaders*waited
	case l.Readers < 0:
		h.explain(CauseInput, "nothing if its input brings no more; otherwise a cheaper parse, or more splits",
			"%s", text)
	default:
		h.explain(CauseInput, "", "%s: %sthe source brings no more", text, allIsWell)
	}
}

// describeReaders describes the work of readers while their source waits for them.
func (s Job) describeReaders(l *Lately, waited float64) string {
	switch {
	case l.Readers >= busyReaders*waited:
		return "they work all the time"
	case l.Readers+s.Process.Waited >= busyReaders*waited:
		return "they work all the time, or wait for a CPU"
	}
	return "they work, and wait for more to read in between"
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

// explainCollector explains a task by garbage collection.
func (s Job) explainCollector(h *Hop) {
	h.explain(CauseCollector, "more memory (-memory, or GOGC), or fewer and smaller allocations in user code",
		"%s; garbage collection takes %s of the CPU time of the process",
		s.describeSteps(&s.Tasks[h.Task]), percent(s.Process.Collector))
}

// skew reports whether a task gets far more records than the other subtasks of its vertex, while they have time to
// spare. If so, it returns the number of subtasks and the task's share of their records. Otherwise it returns 1 and
// 1.
func (s Job) skew(task int) (subtasks int, part float64) {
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

// explainSaving explains a task that spends much of its time saving state.
func (s Job) explainSaving(h *Hop) {
	t := &s.Tasks[h.Task]
	g := &t.Governed
	h.explain(CauseCheckpoint, "checkpoints less often (-interval), less state, or more subtasks (-parallelism)",
		"saves state %s of the time, %s changed of %s; %s", percent(s.savingShare(t)), humanize.IBytes(uint64(g.Dirty)),
		humanize.IBytes(uint64(g.State)), s.describeWork(t))
}
