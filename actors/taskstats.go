package actors

import (
	"cmp"
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A taskTable has the stats of a job's tasks as [stats.Job] lists them: by vertex, and numbered from 0 in each. Tasks
// come and go, so the counts of earlier ones are added to the current task at the same position, and no sum falls.
type taskTable struct {
	tasks   []stats.Task
	indexOf map[int]int // by number of the task in the attempt
}

// newTaskTable returns the table for the tasks that hosts have reported. Earlier has the counts of other tasks. A
// vertex without a reported task keeps its earlier ones.
func newTaskTable(p *plan.Plan, reported []message.TaskReport, earlier []stats.Task) taskTable {
	slices.SortFunc(reported, func(a, b message.TaskReport) int { return cmp.Compare(a.ID.Subtask, b.ID.Subtask) })
	table := taskTable{indexOf: map[int]int{}}
	for _, v := range p.Vertices {
		first := len(table.tasks)
		for _, t := range reported {
			if t.ID.Vertex == v.ID {
				table.indexOf[t.ID.Number] = len(table.tasks)
				table.tasks = append(table.tasks, t.Task)
			}
		}

		current := len(table.tasks) - first
		for _, t := range earlier {
			switch {
			case t.Vertex != v.Name:
			case current > 0:
				table.tasks[first+t.Subtask%current].Add(&t)
			case t.Subtask < len(table.tasks)-first:
				table.tasks[first+t.Subtask].Add(&t)
			default:
				t.Outputs, t.Lately = nil, stats.Lately{}
				table.tasks = append(table.tasks, t)
			}
		}
		for i := range table.tasks[first:] {
			table.tasks[first+i].Subtask = i
		}
	}

	for i := range table.tasks {
		table.indexOutputs(&table.tasks[i])
	}
	return table
}

// indexOutputs replaces the numbers of the tasks to which a task sends by their indexes. It leaves out tasks that have
// not been reported.
func (table *taskTable) indexOutputs(t *stats.Task) {
	outputs, blocked := make([][]int, len(t.Outputs)), make([][]float64, len(t.Outputs))
	for i, receivers := range t.Outputs {
		outputs[i], blocked[i] = slices.Grow(outputs[i], len(receivers)), slices.Grow(blocked[i], len(receivers))
		for j, number := range receivers {
			index, ok := table.indexOf[number]
			if !ok {
				continue
			}
			share := 0.0
			if waits := t.Lately.BlockedByOutput; i < len(waits) && len(waits[i]) == len(receivers) {
				share = waits[i][j]
			}
			outputs[i], blocked[i] = append(outputs[i], index), append(blocked[i], share)
		}
	}
	t.Outputs, t.Lately.BlockedByOutput = outputs, blocked
}

// indexes returns the indexes of the reported tasks among some.
func (table *taskTable) indexes(numbers []int) (all []int) {
	for _, number := range numbers {
		if index, ok := table.indexOf[number]; ok {
			all = append(all, index)
		}
	}
	return all
}

// forPlan returns the counts of earlier tasks for a plan that may have other vertices. Of a vertex that it lacks, only
// the written records still count, for the vertex that now has its first step.
func forPlan(p *plan.Plan, earlier []stats.Task) []stats.Task {
	earlier = slices.Clone(earlier)
	for i, t := range earlier {
		for _, v := range p.Vertices {
			at := slices.IndexFunc(v.Steps, func(s int) bool { return p.Graph.Steps[s].Name == t.Steps[0] })
			switch {
			case at == 0:
				earlier[i].Vertex = v.Name
			case at > 0:
				earlier[i] = stats.Task{
					Vertex: v.Name, Steps: t.Steps, Written: t.Written, Watermark: t.Watermark, Silent: t.Silent,
					Opened: t.Opened,
				}
			}
		}
	}
	return earlier
}

// sums returns the stats of the tasks and the counters, including earlier tasks and attempts. The caller holds
// the lock.
func (j *jobStats) sums() (taskTable, map[stats.CounterKey]int64) {
	var reported []message.TaskReport
	earlier, counters := slices.Clone(j.earlier), maps.Clone(j.counters)
	for _, r := range j.reports {
		reported, earlier = append(reported, r.Tasks...), append(earlier, r.Left...)
		for k, n := range r.Counters {
			counters[k] += n
		}
	}
	if j.plan == nil {
		return taskTable{}, counters
	}
	return newTaskTable(j.plan, reported, earlier), counters
}

// dropHosts keeps only the counts of the hosts that have left the running attempt. Hosts is as in [message.Deploy].
func (j *jobStats) dropHosts(hosts []string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.left = map[int]bool{}
	for i, name := range hosts {
		if name != "" {
			continue
		}
		j.left[i] = true
		r := j.reports[i]
		delete(j.reports, i)
		j.earlier = stats.AddByVertex(j.earlier, r.Left...)
		for _, t := range r.Tasks { // the host's last report has not arrived
			j.earlier = stats.AddByVertex(j.earlier, t.Task)
		}
		for k, n := range r.Counters {
			j.counters[k] += n
		}
	}
}

// export returns the counts that the next leader cannot get from the remaining hosts.
func (j *jobStats) export(hosts []string) message.Counts {
	j.dropHosts(hosts)
	j.mu.Lock()
	defer j.mu.Unlock()
	c := &j.job.Checkpoints
	return message.Counts{
		Tasks: j.earlier, Counters: maps.Clone(j.counters), Reports: slices.Collect(maps.Values(j.reports)),
		Restarted: j.job.Restarted, Completed: c.Completed, Failed: c.Failed, Last: c.Last, LeftOut: j.job.LeftOut,
	}
}

// restore is the reverse of export. Own is the index of the job's host.
func (j *jobStats) restore(f message.Counts, own int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.own, j.earlier, j.job.Restarted = own, f.Tasks, f.Restarted
	maps.Copy(j.counters, f.Counters)
	j.job.Declare(f.LeftOut)
	for _, r := range f.Reports {
		j.reports[r.Host] = r
	}
	j.job.Checkpoints = stats.Checkpoints{Completed: f.Completed, Failed: f.Failed, Last: f.Last}
}
