package stats

import (
	"fmt"
	"slices"
	"time"
)

// State describes one state of a step: where its entries are, and how it has used the disk.
type State struct {
	Step, Name       string
	Entries, Evicted int64 // all entries, and those on the disk
	Memory           int64 // bytes of the entries in memory
	Index            int64 // bytes of memory that finds the evicted entries
	Disk             int64 // bytes in the spill file
	DiskCounts
}

// DiskCounts count the use of the spill file.
type DiskCounts struct {
	Misses    int64         // look-ups that found their entry on the disk
	Reads     int64         // pages that look-ups have read
	Evictions int64         // entries
	Written   int64         // bytes
	Waited    time.Duration // in reads and writes; a part of [Task.Busy]
}

// AddCounts returns states with the counts of earlier ones added. It does not change its arguments.
func AddCounts(states, earlier []State) []State {
	for _, e := range earlier {
		if e.DiskCounts != (DiskCounts{}) {
			states = addState(slices.Clone(states), State{Step: e.Step, Name: e.Name, DiskCounts: e.DiskCounts})
		}
	}
	return states
}

// addState adds all counts of s to the state with its name.
func addState(states []State, s State) []State {
	i := indexOfState(states, &s)
	if i < 0 {
		return append(states, s)
	}
	sum := &states[i]
	sum.Entries += s.Entries
	sum.Evicted += s.Evicted
	sum.Memory += s.Memory
	sum.Index += s.Index
	sum.Disk += s.Disk
	sum.Misses += s.Misses
	sum.Reads += s.Reads
	sum.Evictions += s.Evictions
	sum.Written += s.Written
	sum.Waited += s.Waited
	return states
}

func indexOfState(states []State, s *State) int {
	return slices.IndexFunc(states, func(o State) bool { return o.Step == s.Step && o.Name == s.Name })
}

// StepState describes the keyed state of a step in all its subtasks.
type StepState struct {
	Step    string
	Records int64 // that its tasks have received
	Derived int64 // bytes of memory for what the step derives from its states, such as queues of timers
	States  []State
}

// Pinned returns the bytes of the step that cannot leave the memory.
func (s *StepState) Pinned() int64 {
	sum := s.Derived
	for _, st := range s.States {
		sum += st.Index
	}
	return sum
}

// size returns the bytes of the step in memory and on the disk.
func (s *StepState) size() int64 {
	sum := s.Pinned()
	for _, st := range s.States {
		sum += st.Memory + st.Disk
	}
	return sum
}

func (s *StepState) entries() (sum int64) {
	for _, st := range s.States {
		sum += st.Entries
	}
	return sum
}

// StateBySteps returns the steps that have keyed state, in the order of tasks.
func (j *Job) StateBySteps() (all []StepState) {
	for i := range j.Tasks {
		t := &j.Tasks[i]
		for k, step := range t.Steps {
			own := slices.DeleteFunc(slices.Clone(t.States), func(s State) bool { return s.Step != step })
			if len(own) == 0 {
				continue
			}
			at := slices.IndexFunc(all, func(s StepState) bool { return s.Step == step })
			if at < 0 {
				at, all = len(all), append(all, StepState{Step: step})
			}
			sum := &all[at]
			sum.Records += t.RecordsIn
			if k < len(t.Derived) {
				sum.Derived += t.Derived[k]
			}
			for _, s := range own {
				sum.States = addState(sum.States, s)
			}
		}
	}
	return all
}

// Spilling tells how a task has lately used the spill file.
type Spilling struct {
	Waited            float64 // share of the time, within Working and Saving
	Misses, Evictions int64
	Step, State       string // that has waited longest
}

// SpillingSince returns the use of the spill file in a window of time, given the states at its start and its end.
func SpillingSince(from, to []State, window time.Duration) (s Spilling) {
	var all, longest time.Duration
	for _, now := range to {
		if i := indexOfState(from, &now); i >= 0 {
			now.Misses, now.Waited = now.Misses-from[i].Misses, now.Waited-from[i].Waited
			now.Evictions -= from[i].Evictions
		}
		all, s.Misses, s.Evictions = all+now.Waited, s.Misses+now.Misses, s.Evictions+now.Evictions
		if now.Waited > longest {
			longest, s.Step, s.State = now.Waited, now.Step, now.Name
		}
	}
	s.Waited = Share(int64(all), int64(window))
	return s
}

// DiskBytes returns the bytes that the task has in the spill file.
func (t *Task) DiskBytes() (sum int64) {
	for i := range t.States {
		sum += t.States[i].Disk
	}
	return sum
}

// DescribeState returns a line for each state and for the derived memory of each step, if the job has evicted entries.
func (s Job) DescribeState() (lines []string) {
	if s.Total().Evictions == 0 {
		return nil
	}
	for _, step := range s.StateBySteps() {
		lines = append(lines, step.describe()...)
	}
	return lines
}

func (s *StepState) describe() (lines []string) {
	for _, st := range s.States {
		lines = append(lines, fmt.Sprintf("%q of %s: %s in memory, index %s, %s on disk, %.2f misses a record, "+
			"waited %v for the disk", st.Name, s.Step, Bytes(st.Memory), Bytes(st.Index), Bytes(st.Disk),
			float64(st.Misses)/float64(max(1, s.Records)), st.Waited.Round(time.Millisecond)))
	}
	if s.Derived > 0 {
		lines = append(lines, fmt.Sprintf("%s derives %s from its state, which stays in memory", s.Step,
			Bytes(s.Derived)))
	}
	return lines
}
