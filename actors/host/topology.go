package host

import (
	"fmt"
	"maps"
	"runtime"

	"github.com/flyball-stream/flyball/actors/internal/channel"
	"github.com/flyball-stream/flyball/actors/internal/task"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/wire"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
)

// A topology has the tasks that a host runs for an attempt, and its ends of the channels. It never changes: a
// deployment replaces it as a whole, so that the network can read it without a lock.
type topology struct {
	tasks   []*task.Task
	senders map[link]*channel.Out   // the sending ends
	outputs map[uint32]*channel.Out // to other hosts, by number of the channel
	inputs  map[uint32]*input       // from other hosts, by number of the channel
	wired   map[int]bool            // all tasks of the attempt, by number; the channels between them exist
	links   map[link]bool           // all channels of forward edges, which connect only some of them
	next    uint32                  // number of the next channel

	assignment *plan.Assignment // in force, or from the next barrier on
}

// A link identifies a channel by its edge and the numbers of its two tasks.
type link struct {
	edge     *plan.Edge
	from, to int
}

// An input is the end of a channel from another host.
type input struct {
	*channel.In
	task *task.Task
}

// additions has what a topology has more than the one before.
type additions struct {
	tasks  []*task.Task
	inputs map[int][]*channel.In // new inputs of older tasks, by number of the task
}

// crowd is the number of tasks for each CPU above which they take short turns.
const crowd = 16

// newTopology returns the topology for an assignment that follows another one, whose topology is before. It makes the
// tasks and channels that are new, and connects them. It goes through all channels of the attempt, in the same order on
// all hosts, because two hosts name a channel to each other by its number in this order.
//
// Tasks and channels that the assignment no longer has stay until [deployment.endTasks] removes them.
func (d *deployment) newTopology(before *topology, a *plan.Assignment) (*topology, *additions, error) {
	t := &topology{
		tasks: before.tasks, senders: maps.Clone(before.senders), links: maps.Clone(before.links),
		outputs: maps.Clone(before.outputs), inputs: maps.Clone(before.inputs), next: before.next, assignment: a,
	}
	t.wired = map[int]bool{}
	if before.links == nil {
		t.senders, t.links = map[link]*channel.Out{}, map[link]bool{}
		t.outputs, t.inputs = map[uint32]*channel.Out{}, map[uint32]*input{}
	}

	known := map[int]*task.Task{}
	for _, old := range before.tasks {
		known[old.ID.Number] = old
	}
	added, byVertex := &additions{inputs: map[int][]*channel.In{}}, make([][]endpoint, len(a.Vertices))
	for _, id := range message.Tasks(a) {
		end := endpoint{id: id, task: known[id.Number], isWired: before.wired[id.Number]}
		t.wired[id.Number] = true
		if end.task == nil && d.order().Hosts[id.Host] == d.host.Name {
			end.task, end.isNew = task.New(d.env, a, id, d.halt), true
			added.tasks = append(added.tasks, end.task)
		}
		byVertex[id.Vertex] = append(byVertex[id.Vertex], end)
	}
	t.tasks = append(t.tasks[:len(t.tasks):len(t.tasks)], added.tasks...)

	d.env.IsCrowded.Store(len(t.tasks) > crowd*runtime.GOMAXPROCS(0))

	p := d.env.Plan
	d.env.Channels = 0
	for _, e := range p.Edges {
		if err := d.connectEdge(t, added, e, byVertex[e.From.ID], byVertex[e.To.ID]); err != nil {
			return nil, nil, fmt.Errorf("connect step %q: %w", p.Graph.Steps[e.Step].Name, err)
		}
	}
	hops := hopsOf(p)
	for _, task := range added.tasks {
		task.Wire(t.outputsOf(task, a), hops[task.Vertex.ID])
	}
	return t, added, nil
}

// hopsOf returns, for each vertex, the number of tasks that a record passes on the longest path through the vertex. The
// source does not count, because the policy divides the latency goal among the other tasks.
func hopsOf(p *plan.Plan) []int {
	inputs := make([][]int, len(p.Vertices))
	for _, e := range p.Edges {
		inputs[e.To.ID] = append(inputs[e.To.ID], e.From.ID)
	}
	return governor.Hops(inputs)
}

// An endpoint is a task of the attempt.
type endpoint struct {
	id      message.TaskID
	task    *task.Task // nil if the task is on another host
	isNew   bool       // the task has not started
	isWired bool       // the topology before has it
}

// connectEdge makes this host's ends of the channels that an edge does not have yet.
func (d *deployment) connectEdge(t *topology, added *additions, e *plan.Edge, from, to []endpoint) error {
	for i, sender := range from {
		receivers := to
		if e.Partitioning == plan.Forward {
			receivers = to[i : i+1]
		}
		for _, receiver := range receivers {
			l := link{e, sender.id.Number, receiver.id.Number}
			if sender.task != nil || receiver.task != nil {
				d.env.Channels++
			}
			exists := sender.isWired && receiver.isWired
			if e.Partitioning == plan.Forward {
				exists, t.links[l] = t.links[l], true
			}
			if exists {
				continue
			}
			out, in, err := d.newChannel(t, e, sender, receiver)
			if err != nil {
				return err
			}
			if out != nil {
				out.Task, t.senders[l] = receiver.id.Number, out
			}
			if in == nil {
				continue
			}
			in.Task = sender.id.Number
			if receiver.isNew {
				receiver.task.AddInput(in)
			} else {
				added.inputs[receiver.id.Number] = append(added.inputs[receiver.id.Number], in)
			}
		}
	}
	return nil
}

// newChannel makes the next channel, or only this host's end of it. If both tasks are on other hosts, it makes nothing
// and only counts the channel. The channel takes one batch at a time until its receiver has started and grants more
// credit.
func (d *deployment) newChannel(
	t *topology, e *plan.Edge, from, to endpoint,
) (out *channel.Out, in *channel.In, err error) {
	number := t.next
	t.next++
	w := governor.Window{Batches: 1, Bytes: d.env.Window.Bytes}
	switch {
	case from.task != nil && to.task != nil:
		out, in = channel.New(e.Input, w)
	case from.task != nil:
		head := wire.Frame{Job: d.host.Job, Generation: uint64(d.order().Generation), Channel: number}
		peer := d.creditUpdatesFor(to.id).Peer // the connection to the receiver's host
		out, err = channel.NewOut(w, peer, head, e.Shape)
		t.outputs[number] = out
	case to.task != nil:
		in, err = channel.NewIn(e.Input, w, number, d.creditUpdatesFor(from.id), e.Shape)
		t.inputs[number] = &input{in, to.task}
	}
	return out, in, err
}

// outputsOf returns the channels of a task by an assignment, in the order of the receiving tasks.
func (t *topology) outputsOf(of *task.Task, a *plan.Assignment) map[*plan.Edge][]*channel.Out {
	all := map[*plan.Edge][]*channel.Out{}
	index := a.Vertices[of.ID.Vertex].Index(of.ID.Number)
	if index < 0 { // the task leaves
		return all
	}
	for _, e := range of.Vertex.Out {
		receivers := a.Vertices[e.To.ID].Tasks
		if e.Partitioning == plan.Forward {
			receivers = receivers[index : index+1]
		}
		for _, to := range receivers {
			all[e] = append(all[e], t.senders[link{e, of.ID.Number, to.ID}])
		}
	}
	return all
}
