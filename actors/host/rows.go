package host

import (
	"context"
	"slices"

	"github.com/flyball-stream/flyball/actors/internal/task"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// FindRow asks the owner of a key, on any host, for its row. It ignores q.Task. The answer is empty if no attempt runs,
// or if the key moves.
func (h *Host) FindRow(ctx context.Context, q message.ReadRow) (message.Row, error) {
	task, host, ok := h.findOwner(q.Step, q.Hash)
	if !ok {
		return message.Row{}, nil
	}
	q.Task = task
	return As[message.Row](h.Ask(ctx, host, q))
}

// findOwner returns the number and the host of the task of a step that owns the key group of a hash, or will at the
// next barrier. It reports false if no attempt runs.
func (h *Host) findOwner(step string, hash uint64) (task int, host string, ok bool) {
	d := h.deployment()
	if d == nil || d.env.Ctx.Err() != nil {
		return 0, "", false
	}
	members, hosts := &d.topology.Load().assignment.Vertices[d.vertexOf(step).ID], d.order().Hosts
	owner := members.Tasks[members.Owners[state.GroupOf(hash, uint64(len(members.Owners)))]]
	if owner.Host >= len(hosts) { // the hosts have just changed
		return 0, "", false
	}
	return owner.ID, hosts[owner.Host], true
}

// vertexOf returns the vertex of a step, which must exist.
func (d *deployment) vertexOf(step string) *plan.Vertex {
	p := d.env.Plan
	return p.Vertices[slices.IndexFunc(p.Vertices, func(v *plan.Vertex) bool {
		return slices.ContainsFunc(v.Steps, func(i int) bool { return p.Graph.Steps[i].Name == step })
	})]
}

// readRow asks a task of this host for a row. The task may be one of another attempt than the sender knows, and
// decides itself whether it has the key.
func (h *Host) readRow(ctx context.Context, q message.ReadRow) (message.Row, error) {
	d := h.deployment()
	if d == nil {
		return message.Row{}, nil
	}
	select {
	case <-d.env.Start: // its tasks have mailboxes
	default:
		return message.Row{}, nil
	}
	tasks := d.topology.Load().tasks
	i := slices.IndexFunc(tasks, func(t *task.Task) bool { return t.ID.Number == q.Task })
	if i < 0 {
		return message.Row{}, nil
	}

	answer := make(chan message.Row, 1)
	tasks[i].Send(task.ReadRow{ReadRow: q, Answer: answer})
	select {
	case row := <-answer:
		return row, nil
	case <-d.env.Ctx.Done(): // a task that has failed answers nothing
		return message.Row{}, nil
	case <-ctx.Done():
		return message.Row{}, ctx.Err()
	}
}
