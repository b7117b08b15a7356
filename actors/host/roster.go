package host

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/flyball-stream/flyball/actors/internal/channel"
	"github.com/flyball-stream/flyball/actors/internal/lead"
	"github.com/flyball-stream/flyball/actors/message"
)

// A roster has the current hosts and the current leader of an attempt. It never changes: a deployment replaces it as a
// whole.
type roster struct {
	message.Deploy
	stores        map[string]string                 // the host of each state directory, once the tasks may start
	creditUpdates map[string]*channel.CreditUpdates // for each host, with the connection to it
}

// order returns the order of the attempt with its current hosts and leader.
func (d *deployment) order() *message.Deploy { return &d.roster.Load().Deploy }

// creditUpdatesFor returns the credit updates for the host of a task.
func (d *deployment) creditUpdatesFor(t message.TaskID) *channel.CreditUpdates {
	r := d.roster.Load()
	return r.creditUpdates[r.Hosts[t.Host]]
}

// storeRoster replaces the roster. Hosts that stay keep their credit updates.
func (d *deployment) storeRoster(order message.Deploy, stores map[string]string) {
	r := &roster{Deploy: order, stores: stores, creditUpdates: map[string]*channel.CreditUpdates{}}
	if before := d.roster.Load(); before != nil {
		r.creditUpdates = maps.Clone(before.creditUpdates)
	}
	current := order.CurrentHosts()
	maps.DeleteFunc(r.creditUpdates, func(name string, _ *channel.CreditUpdates) bool {
		return !slices.Contains(current, name)
	})
	for _, name := range current {
		if r.creditUpdates[name] == nil {
			r.creditUpdates[name] = channel.NewCreditUpdates(d.host.Exchange.peer(name))
		}
	}
	d.roster.Store(r)
}

// setRoster changes the hosts or the leader of the running attempt.
func (h *Host) setRoster(ctx context.Context, m message.SetRoster) error {
	if err := h.reachHosts(ctx, &message.Deploy{Hosts: m.Hosts, Leader: m.Leader}); err != nil {
		return err
	}
	h.deploying <- struct{}{}
	defer func() { <-h.deploying }()
	d, err := h.running(m.Generation)
	if err != nil {
		return err
	}

	if m.Pause {
		d.toLeader.pause()
	}
	order := *d.order()
	order.Hosts, order.Leader = m.Hosts, m.Leader
	d.storeRoster(order, m.Stores)
	if !m.Pause {
		d.toLeader.resume(d.postToLeader)
	}

	// Exchange.Lost has not failed the attempt for a host that was lost before it was in the roster.
	if name, _, why := h.Exchange.Unreachable(without(order.CurrentHosts(), h.Name)); why != nil {
		return &unreachableError{name, why}
	}
	return h.closeReplicas()
}

// closeReplicas closes the replicas that the host has opened.
func (h *Host) closeReplicas() (err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.replicas {
		err = errors.Join(err, s.Close())
	}
	clear(h.replicas)
	return err
}

// NextChannel returns the number of the next channel of the running attempt.
func (h *Host) NextChannel() uint32 { return h.deployment().topology.Load().next }

// fetchState copies a part of a savepoint from a host that is about to leave.
func (h *Host) fetchState(ctx context.Context, m message.FetchState) (any, error) {
	d, _, err := h.loading(m.Generation)
	if err != nil {
		return nil, err
	}
	if err := h.Store.Fetch(ctx, m.Generation, m.Manifest, []string{m.Store}, d.readSegment); err != nil {
		return nil, fmt.Errorf("host %q: %w", h.Name, err)
	}
	return message.SaveManifest{Manifest: m.Manifest, Replace: m.Generation}, nil
}

// sendToLeader sends a message of a task or of the host to the current leader.
func (d *deployment) sendToLeader(msg any) { d.toLeader.send(d.blameHost(msg), d.postToLeader) }

func (d *deployment) postToLeader(msg any) { d.host.SendLeader(d.order(), msg) }

// A gate keeps the messages to the leader while another one takes over.
type gate struct {
	mu       sync.Mutex
	isPaused bool
	kept     []any
	sending  sync.WaitGroup // calls of post that began before the pause
}

// send calls post with a message, or keeps the message until resume. It calls post without the lock, because a failure
// to send makes another message.
func (g *gate) send(msg any, post func(any)) {
	g.mu.Lock()
	if g.isPaused {
		switch msg.(type) {
		case message.Report, lead.Tick: // later ones replace them
		default:
			g.kept = append(g.kept, msg)
		}
		g.mu.Unlock()
		return
	}
	g.sending.Add(1)
	g.mu.Unlock()

	defer g.sending.Done()
	post(msg)
}

// pause returns when all messages before it have been posted.
func (g *gate) pause() {
	g.mu.Lock()
	g.isPaused = true
	g.mu.Unlock()
	g.sending.Wait()
}

// resume posts the messages that the gate has kept, in their order and before all later ones.
func (g *gate) resume(post func(any)) {
	for {
		g.mu.Lock()
		kept := g.kept
		g.kept, g.isPaused = nil, len(kept) > 0
		g.mu.Unlock()
		if len(kept) == 0 {
			return
		}
		for _, msg := range kept {
			post(msg)
		}
	}
}
