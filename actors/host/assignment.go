package host

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/actors/internal/channel"
	"github.com/flyball-stream/flyball/actors/internal/task"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
)

// loading returns the running deployment of an attempt, and the number of this host in it. Unlike other requests, a
// load does not keep Host.deploying: it may take long, and the attempt may end meanwhile.
func (h *Host) loading(g snapshot.Generation) (d *deployment, host int, err error) {
	h.deploying <- struct{}{}
	defer func() { <-h.deploying }()
	if d, err = h.running(g); err != nil {
		return nil, 0, err
	}
	return d, slices.Index(d.order().Hosts, h.Name), nil
}

// expectState begins a move, unless the state that the host would get does not fit its goals.
func (h *Host) expectState(m message.ExpectState) error {
	d, host, err := h.loading(m.Generation)
	if err != nil {
		return err
	}
	return d.env.ExpectState(m.Bytes[host])
}

// loadState loads the key groups that will move to this host.
func (h *Host) loadState(ctx context.Context, m message.LoadState) error {
	d, host, err := h.loading(m.Generation)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(d.env.Ctx, cancel)()

	return d.env.LoadState(ctx, m.Checkpoint, m.For(host).Steps)
}

// running returns the running deployment of an attempt. The caller must hold Host.deploying.
func (h *Host) running(g snapshot.Generation) (*deployment, error) {
	d := h.deployment()
	if d == nil || d.hasEnded || d.order().Generation != g {
		return nil, fmt.Errorf("%w any more", message.ErrAbsent)
	}
	return d, nil
}

// prepareAssignment makes the tasks and channels that the next assignment adds, and tells all tasks of it. Nothing uses
// them before the barrier that puts the assignment in force.
func (h *Host) prepareAssignment(m message.PrepareAssignment) error {
	h.deploying <- struct{}{}
	defer func() { <-h.deploying }()
	d, err := h.running(m.Generation)
	if err != nil {
		return err
	}

	before := d.topology.Load()
	next, added, err := d.newTopology(before, m.Assignment)
	if err != nil {
		return err
	}

	// The new tasks need their channels when they start, but the clock must not see a task without a mailbox.
	connected := *next
	connected.tasks = before.tasks
	d.topology.Store(&connected)
	if err := d.startActors(added.tasks); err != nil {
		return err
	}
	d.topology.Store(next)

	for _, t := range before.tasks {
		t.Send(task.NextAssignment{
			Assignment: m.Assignment, Inputs: added.inputs[t.ID.Number], Outputs: next.outputsOf(t, m.Assignment),
			HoldsSource: m.Sources != nil, Returns: m.Sources[t.ID.Number],
		})
	}
	return nil
}

// endTasks ends tasks that have left the attempt, and removes their channels.
func (h *Host) endTasks(m message.EndTasks) error {
	h.deploying <- struct{}{}
	defer func() { <-h.deploying }()
	d, err := h.running(m.Generation)
	if err != nil {
		return err
	}

	hasLeft := func(number int) bool { return slices.Contains(m.Tasks, number) }
	t := *d.topology.Load()
	t.links, t.senders, t.inputs = maps.Clone(t.links), maps.Clone(t.senders), maps.Clone(t.inputs)
	maps.DeleteFunc(t.links, func(l link, _ bool) bool { return hasLeft(l.from) || hasLeft(l.to) })
	maps.DeleteFunc(t.senders, func(l link, _ *channel.Out) bool { return hasLeft(l.from) || hasLeft(l.to) })
	maps.DeleteFunc(t.inputs, func(_ uint32, in *input) bool { return hasLeft(in.Task) || hasLeft(in.task.ID.Number) })

	var left []*task.Task
	t.tasks = slices.DeleteFunc(slices.Clone(t.tasks), func(t *task.Task) bool {
		if hasLeft(t.ID.Number) {
			left = append(left, t)
		}
		return hasLeft(t.ID.Number)
	})
	for _, t := range left {
		d.actors.stopActor(taskName(d.order().Generation, t.ID))
	}

	// A report has each task once: as a running task, or in the sums of ended tasks.
	d.mu.Lock()
	defer d.mu.Unlock()
	d.topology.Store(&t)
	for _, t := range left {
		d.left = stats.AddByVertex(d.left, t.Stats())
	}
	return nil
}
