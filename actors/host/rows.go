package host

import (
	"context"
	"slices"

	"github.com/flyball-stream/flyball/actors/internal/task"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// FindRow asks the owner of a key, on any host, for its row. It ignores q.Task. The answer is empty if no attempt runs,
// or if the key moves.
func (h *Host) FindRow(ctx context.Context, q message.ReadRow) (message.Row, error) {
	d := h.deployment()
	if d == nil || d.env.Ctx.Err() != nil {
		return message.Row{}, nil
	}
	p, a, hosts := d.env.Plan, d.topology.Load().assignment, d.order().Hosts
	for _, v := range p.Vertices {
		if !slices.ContainsFunc(v.Steps, func(i int) bool { return p.Graph.Steps[i].Name == q.Step }) {
			continue
		}
		members := &a.Vertices[v.ID]
		owner := members.Tasks[members.Owners[state.GroupOf(q.Hash, uint64(len(members.Owners)))]]
		q.Task = owner.ID
		return As[message.Row](h.Ask(ctx, hosts[owner.Host], q))
	}
	return message.Row{}, nil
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
