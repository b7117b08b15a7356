package stats

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
)

// This file has the words for tasks that work all the time.

// cpuText names the processes that keep a task from getting a CPU.
func cpuText(v view) (evidence, remedy string) {
	p := &v.Process
	evidence = fmt.Sprintf("All CPUs are busy. This process uses %.1f of %d", p.Used, p.May)
	if p.Waited > notable {
		evidence += fmt.Sprintf(" and has work for %.1f more", p.Waited)
	}
	hasSpare := p.Used < busyProcess*float64(p.May)
	if hasSpare {
		evidence += fmt.Sprintf(", and the machine's are in use %s of the time", Percent(p.Machine))
	}
	consumers := v.consumers(v.Host)
	if largest := describeLargest(consumers); largest != "" {
		evidence += ". Of its share, most is for " + largest
	}
	evidence += ". " + v.describeWork()
	if v.Count > 1 {
		evidence += " " + v.skewed("It gets", "records")
	}

	work := strconv.Quote(v.Step)
	if hasSpare && p.Used < p.Machine*float64(p.MachineCPUs)/2 {
		work = "other programs on the machine"
	} else if len(consumers) > 0 {
		work = firstOfLargest(consumers, func(c consumer) float64 { return c.used }).work
	}
	return evidence, "more or faster CPUs, or less work in " + work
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

// describeWork returns a sentence on how much the task works.
func (v view) describeWork() string {
	l := &v.task.Lately
	text := fmt.Sprintf("%s works %s of the time", v.task.name(), Percent(l.Working))
	if l.Working > notable {
		rate := float64(l.Records) / (l.Working * v.Measured.Seconds())
		text += fmt.Sprintf(" and manages %s records/s", humanize.Comma(int64(math.Round(rate))))
	}
	return text + "."
}

// describeSteps returns sentences on the step that takes most of the task's time, and on how much the task works.
func (v view) describeSteps() string {
	t, l := v.task, &v.task.Lately
	step, _ := t.busiestStep()
	text := step + " takes most of the time"
	if cost, isSlow := t.slowCost(); isSlow {
		text = fmt.Sprintf("%s takes %v", step, cost)
	} else if l.Records > 0 && len(l.Steps) > 0 {
		each := slices.Max(l.Steps) * float64(v.Measured) / float64(l.Records)
		text = fmt.Sprintf("%s takes %v a record", step, roughly(time.Duration(each)))
	}
	switch {
	case computes(l.CPUs, l.Working):
	case l.CPUs < mostlyWaits*l.Working:
		text += ", nearly all of it waiting"
	default:
		text += ", most of it waiting"
	}
	return text + ". " + v.describeWork()
}

// skewed returns a sentence on the share of the task among the subtasks.
func (v view) skewed(who, what string) string {
	return fmt.Sprintf("%s%s %s of the %s of %d subtasks.", strings.ToUpper(who[:1]), who[1:], Percent(v.Share), what,
		v.Count)
}

// moreSubtasks returns the way to give the step of the finding more subtasks.
func (v view) moreSubtasks() string {
	for i := range v.Tasks {
		t := &v.Tasks[i]
		if at := slices.Index(t.Steps, v.Step); at >= 0 && at < len(t.Fixed) && t.Fixed[at] {
			return fmt.Sprintf(say("more subtasks than the flow sets for %q (dataflow.Parallelism)"), v.Step)
		}
	}
	return "more subtasks (-parallelism)"
}

// busySinkRemedy returns the remedy for a sink that works all the time.
func busySinkRemedy(l *Lately) string {
	switch {
	case l.CPUs < 0:
		return "a faster destination or a cheaper encoding"
	case computes(l.CPUs, l.Working):
		return "a cheaper encoding"
	}
	return "a faster destination"
}

// hotKeyRemedy returns the remedy for a key or tile that is too much for one subtask.
func (k KeyedStep) hotKeyRemedy() string {
	const futile = "; neither moves of key groups nor more subtasks can help, because one subtask has all of "
	switch {
	case k.Grid != nil:
		return "smaller tiles: more key groups (WithKeyGroups), or a smaller box for the space" + futile + "a tile"
	case k.HotKeys.Split:
		return fmt.Sprintf("a finer key, because step %q splits hot keys already", k.Name) + futile + "a key"
	case k.HotKeys.Possible:
		return fmt.Sprintf(say("the option dataflow.SplitHotKeys for step %q"), k.Name) + futile + "a key"
	}
	return fmt.Sprintf(say("a finer key, or an aggregation before it (dataflow.SplitHotKeys does not apply: %s)"),
		k.HotKeys.Reason()) + futile + "a key"
}
