package stats

import (
	"fmt"
	"time"
)

// A Cost is the model of the time that a call of a step takes, including the steps behind it in the same task.
type Cost struct {
	Call, Record time.Duration // for each call, and for each of its records
	Records      int           // largest number of records in a call; 0 before the first call
}

// Of returns the time for some records in full calls.
func (c Cost) Of(records int64) time.Duration {
	size := int64(max(1, c.Records))
	return time.Duration((records+size-1)/size)*c.Call + time.Duration(records)*c.Record
}

// slowCall is the time of a call with one record from which on a step counts as slow.
const slowCall = time.Millisecond

// IsSlow reports whether a call takes long even with a single record.
func (c Cost) IsSlow() bool { return c.Call+c.Record >= slowCall }

// String describes the model, and leaves out a part that hardly counts.
func (c Cost) String() string {
	switch records := time.Duration(c.Records) * c.Record; {
	case 20*c.Call < records:
		return fmt.Sprintf("%v a record", roughly(c.Record))
	case 20*records < c.Call:
		return fmt.Sprintf("%v a call of up to %d records", roughly(c.Call), c.Records)
	}
	return fmt.Sprintf("%v a call and %v a record", roughly(c.Call), roughly(c.Record))
}

// roughly rounds a time to two digits.
func roughly(d time.Duration) time.Duration {
	unit := time.Duration(1)
	for d >= 100*unit {
		unit *= 10
	}
	return d.Round(unit)
}

// A Backlog is the work that a task has accepted and not finished. A barrier waits behind it.
type Backlog struct {
	Step    int           // at work, as an index of [Task.Steps]
	Records int64         // an estimate, including those of the current call
	Calling time.Duration // time since the current call began; 0 between calls
	Called  int64         // records in the current call
	Unsent  int64         // records for which it waits for credit; they are work of the next tasks
}

// work returns the time that the backlog of a task will take. A call that lasts longer than the model says shows that
// the step has become slower; then the time is a lower bound.
func (t *Task) work() (d time.Duration, isOverdue bool) {
	b := t.Backlog
	if b.Step >= len(t.Costs) {
		return 0, false
	}
	cost := t.Costs[b.Step]
	if b.Called > 0 && b.Calling > max(time.Second, 2*cost.Of(b.Called)) {
		return time.Duration(float64(b.Calling) * float64(b.Records) / float64(b.Called)), true
	}
	return cost.Of(b.Records), false
}

// LargestBacklog says which step holds the most work, and how much. It returns "" if none holds any.
func (s *Job) LargestBacklog() (text string) {
	var most time.Duration
	for i, records := range s.unsent() {
		t := s.Tasks[i]
		t.Backlog.Records += records
		if work, _ := t.work(); work > most {
			most, text = work, t.describeBacklog()
		}
	}
	return text
}

// withUnsent returns a task whose backlog includes its part of the records that its senders hold.
func (s *Job) withUnsent(task int) *Task {
	t := s.Tasks[task]
	t.Backlog.Records += s.unsent()[task]
	return &t
}

// unsent returns for each task its part of the records that its senders hold.
func (s *Job) unsent() []int64 {
	records := make([]int64, len(s.Tasks))
	for i := range s.Tasks {
		for _, receivers := range s.Tasks[i].Outputs {
			for _, r := range receivers {
				if 0 <= r && r < len(records) {
					records[r] += s.Tasks[i].Backlog.Unsent / int64(len(receivers))
				}
			}
		}
	}
	return records
}

func (t *Task) describeBacklog() string {
	b := t.Backlog
	text := fmt.Sprintf("step %q in %s holds about %d records", t.Steps[b.Step], t.name(), b.Records)
	work, isOverdue := t.work()
	if isOverdue {
		return fmt.Sprintf("%s, and its call with %d of them has not returned for %v",
			text, b.Called, roughly(b.Calling))
	}
	return fmt.Sprintf("%s, which is %v of work at %v", text, roughly(work), t.Costs[b.Step])
}

// slowCost returns the model of the step that takes most of the task's time, and whether that step is slow.
func (t *Task) slowCost() (Cost, bool) {
	if i := t.busiest(); i < len(t.Costs) {
		return t.Costs[i], t.Costs[i].IsSlow()
	}
	return Cost{}, false
}
