package stats

import "time"

// Transit estimates the time from reading a record until the last step has emitted its last result, which a latency
// goal limits. It is the sum of the stays along the slowest path from a source.
func (j *Job) Transit() (longest time.Duration) {
	known := map[int]time.Duration{} // from the start of a task, by its index
	var from func(task int) time.Duration
	from = func(task int) time.Duration {
		if d, ok := known[task]; ok || task < 0 || task >= len(j.Tasks) {
			return d
		}
		known[task] = 0 // the reports of hosts may disagree while tasks move
		var rest time.Duration
		for _, receivers := range j.Tasks[task].Outputs {
			for _, r := range receivers {
				rest = max(rest, from(r))
			}
		}
		known[task] = j.Tasks[task].stay(j.Measured) + rest
		return known[task]
	}
	for i := range j.Tasks {
		longest = max(longest, from(i))
	}
	return longest
}

// stay returns for how long a record stays in the task: until the records before it have passed at the pace of the
// measured time, and then for the call of a service. If no record has passed, the pace is at least that time.
func (t *Task) stay(measured time.Duration) time.Duration {
	b, l := &t.Backlog, &t.Lately
	queue := float64(measured) * (1 - l.Idle())
	if l.Records > 0 {
		queue *= float64(b.Records+b.Unsent) / float64(l.Records)
	}
	return max(time.Duration(queue), b.Calling) + l.Calling.Latency
}
