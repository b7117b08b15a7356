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
	d, t := h.startedTask(q.Task)
	if t == nil {
		return message.Row{}, nil
	}
	answer := make(chan message.Row, 1)
	t.Send(task.ReadRow{ReadRow: q, Answer: answer})
	return awaitTask(ctx, d, answer)
}

// startedTask returns a task of the latest attempt by its number, or nil unless it has a mailbox.
func (h *Host) startedTask(number int) (*deployment, *task.Task) {
	d := h.deployment()
	if d == nil {
		return nil, nil
	}
	select {
	case <-d.env.Start:
	default:
		return nil, nil
	}
	tasks := d.topology.Load().tasks
	if i := slices.IndexFunc(tasks, func(t *task.Task) bool { return t.ID.Number == number }); i >= 0 {
		return d, tasks[i]
	}
	return nil, nil
}

// awaitTask waits for the answer of a task. It is empty if the attempt ends first.
func awaitTask[A any](ctx context.Context, d *deployment, answer <-chan A) (a A, err error) {
	select {
	case a = <-answer:
	case <-d.env.Ctx.Done(): // a task that has failed answers nothing
	case <-ctx.Done():
		err = ctx.Err()
	}
	return a, err
}
