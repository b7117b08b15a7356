package message

import (
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Deploy asks a host to make its tasks of an attempt, which wait for [Start]. The host first ends its tasks of an
// earlier attempt. The answer is [Deployed].
type Deploy struct {
	Attempt     int // of the run, from 1
	Generation  snapshot.Generation
	State       string   // identity of the job's state directory
	Hosts       []string // names; "" for a host that has left the running attempt
	Leader      string   // the host of the attempt's leader
	Apart       bool     // each host is on a separate machine
	Parallelism int      // of the steps that do not set their own; 0 for the host's configured one
	Assignment  *plan.Assignment
	Restored    *snapshot.Manifest  // nil to start from the beginning; see restore.OrderFor
	Declared    map[string][]string // the states of each step
	Kept        []uint64            // checkpoints and savepoints that the leader's store has; the host deletes others
	Rereads     map[string]string   // see [operator.Site]
	Consent     operator.Consent    // likewise
	Job         operator.Job

	// Joins says that the attempt is running, and that its assignment has no task on the host.
	Joins       bool
	NextChannel uint32 // number of the next channel of that attempt
}

// A TaskID identifies a task of an attempt and says where it runs.
type TaskID struct {
	Number  int // of the task in the attempt; stats list tasks by it
	Vertex  int // the ID of its [plan.Vertex]
	Subtask int
	Host    int // index in Deploy.Hosts
}

// Tasks returns all tasks of an assignment, by vertex and then in the order of their channels.
func Tasks(a *plan.Assignment) (all []TaskID) {
	for v, members := range a.Vertices {
		for _, t := range members.Tasks {
			all = append(all, TaskID{Number: t.ID, Vertex: v, Subtask: t.Subtask, Host: t.Host})
		}
	}
	return all
}

// CurrentHosts returns the hosts that have not left. The only host of a job may have no name.
func (d *Deploy) CurrentHosts() []string {
	return slices.DeleteFunc(slices.Clone(d.Hosts), func(host string) bool { return host == "" && d.Leader != "" })
}

// IsPerHost reports whether a source or sink has separate input or output on each host. Then each host lists the
// splits, and recovers the output, on its machine.
func (d *Deploy) IsPerHost(connector any) bool {
	return d.Apart && len(d.Hosts) > 1 && operator.IsLocated(connector)
}

// SplitsOn returns the splits that a host has read. The leader's host also has the splits that belong to no current
// host, such as those that a job on a single machine has read.
func (d *Deploy) SplitsOn(host string, splits []snapshot.SplitOffset) []snapshot.SplitOffset {
	return slices.DeleteFunc(slices.Clone(splits), func(s snapshot.SplitOffset) bool {
		if d.Apart && s.Host != "" && slices.Contains(d.Hosts, s.Host) { // a host that has left has no name either
			return s.Host != host
		}
		return d.Leader != host
	})
}
