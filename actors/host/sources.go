package host

import (
	"context"
	"slices"
	"sync"

	"github.com/flyball-stream/flyball/actors/internal/lead"
	"github.com/flyball-stream/flyball/actors/internal/task"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A source is a step that reads and the vertex that runs it.
type source struct {
	*plan.Step
	vertex *plan.Vertex
}

// ownSources returns the sources that this host lists and notifies: those with input of their own on each host and,
// on the leader's host, all others.
func (d *deployment) ownSources() (all []source) {
	for _, v := range d.env.Plan.Vertices {
		s := d.listed.Load().Steps[v.Steps[0]]
		if s.Source != nil && (d.hasLeader() || d.order().IsPerHost(s.Source.Source)) {
			all = append(all, source{s, v})
		}
	}
	return all
}

// startListing starts to list the host's own sources from a checkpoint, which may be nil, and may notify them of it.
func (d *deployment) startListing(from *snapshot.Manifest, notifies bool) {
	ctx, stop := context.WithCancel(d.env.Ctx)
	d.stopListing = stop
	d.goList(func() { d.listSources(ctx, from) })
	if from != nil && notifies {
		d.env.Go(func() { _ = d.notifySources(d.env.Ctx, from.ID) }) // it cannot fail, because the manifest is here
	}
}

// goList runs f in a goroutine for which the end of the listing waits.
func (d *deployment) goList(f func()) {
	d.listing.Add(1)
	d.env.Go(func() {
		defer d.listing.Done()
		f()
	})
}

// listSources lists the splits of the host's own sources for the leader. Only the search for further splits ends with
// ctx, because the readers wait for the first list.
func (d *deployment) listSources(ctx context.Context, from *snapshot.Manifest) {
	for _, s := range d.ownSources() {
		host, restored := "", from.SplitsOf(s.Name)
		if d.order().IsPerHost(s.Source.Source) {
			host = d.env.Host
			restored = slices.DeleteFunc(restored, func(o snapshot.SplitOffset) bool {
				return o.Host != host && (o.Host != "" || !d.hasLeader())
			})
		}
		watch, err := task.ListSplits(d.env, task.Listing{
			Step: s.Step, Readers: s.vertex.Parallelism, Host: host, Restored: restored,
		})
		if err != nil {
			d.env.SendToLeader(message.Failed{Err: err, Opening: true})
			return
		}
		if watch != nil {
			d.goList(func() { watch(ctx) })
		}
	}
}

// notifySources notifies the host's own sources of a durable checkpoint, all at the same time. It skips the
// checkpoint if a later one becomes durable while another notification is under way.
func (d *deployment) notifySources(ctx context.Context, checkpoint uint64) error {
	sources := slices.DeleteFunc(d.ownSources(), func(s source) bool {
		_, ok := operator.As[operator.Committer](s.Source.Source)
		return !ok
	})
	if len(sources) == 0 {
		return nil
	}

	d.mu.Lock()
	d.durable = max(d.durable, checkpoint)
	d.mu.Unlock()
	d.host.notifying.Lock()
	defer d.host.notifying.Unlock()
	d.mu.Lock()
	latest := d.durable
	d.mu.Unlock()
	if checkpoint < latest {
		return nil
	}

	m := d.order().Restored // it has the current names of the steps
	if m == nil || m.ID != checkpoint || m.Excerpt != nil && d.hasLeader() {
		var err error
		if m, err = d.host.Store.LoadOwn(checkpoint); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, lead.NotifyTimeout)
	defer cancel()
	var calls sync.WaitGroup
	for _, s := range sources {
		calls.Go(func() { d.notifySource(ctx, s, m) })
	}
	calls.Wait()
	return nil
}

func (d *deployment) notifySource(ctx context.Context, s source, m *snapshot.Manifest) {
	splits := d.order().SplitsOn(d.env.Host, m.SplitsOf(s.Name))
	committer, _ := operator.As[operator.Committer](s.Source.Source)
	err := operator.Call(func() error { return committer.Committed(ctx, m.ID, message.CommittedOf(splits)) })
	endEarlier, hasFailedBefore := d.unnotified.LoadAndDelete(s.Name)
	if hasFailedBefore {
		defer endEarlier.(func())()
	}
	if err == nil {
		return
	}
	d.env.Log.Warn("source could not acknowledge a durable checkpoint; the next one covers it",
		"step", s.Name, "err", err)
	end := func() {}
	if hasFailedBefore {
		end = d.env.ReportUnacknowledged(s.Name)
	}
	d.unnotified.Store(s.Name, end)
}

// reread passes a request to a source, and waits for it as long as the attempt runs.
func (h *Host) reread(ctx context.Context, m message.Reread) (answer message.Rereading, err error) {
	d, s := h.deployment(), h.graph.Step(m.Step)
	if d == nil || d.env.Ctx.Err() != nil || s == nil {
		return answer, message.ErrAbsent
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(d.env.Ctx, cancel)()
	if r, ok := operator.As[operator.Rereader](s.End()); ok {
		err = operator.Call(func() (err error) {
			answer.IsHere, err = r.Reread(ctx, m.Tables)
			return err
		})
	}
	if err != nil && d.env.Ctx.Err() != nil {
		err = message.ErrAbsent
	}
	return answer, err
}
