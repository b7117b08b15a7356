package host

import (
	"context"

	"github.com/flyball-stream/flyball/actors/internal/feed"
	"github.com/flyball-stream/flyball/actors/internal/outlet"
	"github.com/flyball-stream/flyball/actors/internal/task"
	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/actors/message"
)

// watching connects the feeds of a host to its job, and answers the requests of feeds to its tasks.
type watching struct{ *Host }

// Attempt implements [feed.Job]. A task has one subscription at a time, so only the leader's host has feeds.
func (h watching) Attempt(step string) (a feed.Attempt, ok bool) {
	d := h.deployment()
	if d == nil || d.env.Ctx.Err() != nil || !d.hasLeader() {
		return a, false
	}
	a = feed.Attempt{Context: d.env.Ctx, Generation: d.env.Generation, KeyGroups: d.env.KeyGroups}
	hosts := d.order().Hosts
	for _, t := range d.topology.Load().assignment.Vertices[d.vertexOf(step).ID].Tasks {
		if t.Host >= len(hosts) { // the hosts have just changed
			return a, false
		}
		a.Tasks = append(a.Tasks, feed.Task{Host: hosts[t.Host], Number: t.ID})
	}
	return a, true
}

// Limits implements [feed.Job].
func (h watching) Limits() memory.WatchLimits {
	bound := &memory.Bound{Watchers: memory.MaxWatchBytes} // the first commit cuts off any excess
	if d := h.deployment(); d != nil {
		bound = &d.env.Bound
	}
	return bound.WatchLimits(h.StateBytes())
}

// Count implements [feed.Job].
func (h watching) Count(step, name string) {
	if d := h.deployment(); d != nil {
		d.env.Counters.Add(step, name, 1)
	}
}

// find returns the task of a subscription with its outlet, or nil.
func (h watching) find(s message.Subscription) (*deployment, *task.Task, *outlet.Outlet) {
	d, t := h.startedTask(s.Task)
	if t == nil || d.env.Generation != s.Generation || d.env.Ctx.Err() != nil {
		return nil, nil, nil
	}
	return d, t, t.Outlets[s.Step]
}

func (h watching) subscribe(q message.Subscribe) (a message.Subscribed) {
	if _, _, o := h.find(q.Subscription); o != nil {
		a = o.Subscribe(q)
	}
	return a
}

func (h watching) readCommits(ctx context.Context, q message.ReadCommits) message.Commits {
	d, _, o := h.find(q.Subscription)
	if o == nil {
		return message.Commits{}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(d.env.Ctx, cancel)()
	return o.Read(ctx, q)
}

func (h watching) readPage(ctx context.Context, q message.ReadPage) (message.Page, error) {
	d, t, o := h.find(q.Subscription)
	if o == nil {
		return message.Page{}, nil
	}
	answer := make(chan message.Page, 1)
	t.Send(task.ReadPage{ReadPage: q, Answer: answer})
	return awaitTask(ctx, d, answer)
}
