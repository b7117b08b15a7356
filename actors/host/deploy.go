package host

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/message"
)

// deploy ends the tasks of an earlier attempt, and makes those of the next one. They wait for start.
func (h *Host) deploy(ctx context.Context, order message.Deploy) (any, error) {
	if err := h.reachHosts(ctx, &order); err != nil {
		return nil, err
	}
	h.deploying <- struct{}{}
	defer func() { <-h.deploying }()

	if d := h.deployment(); d != nil {
		if d.order().Generation > order.Generation {
			return nil, fmt.Errorf("deploy attempt %d: a later one is there", order.Attempt)
		}
		if err := d.shutDown(h.HaltTimeout); err != nil {
			return nil, err
		}
	}
	if order.Leader != h.Name { // the leader has prepared its own store before it sent the order
		if err := h.prepareStore(ctx, &order); err != nil {
			return nil, err
		}
	}

	d, err := h.newDeployment(order)
	if err != nil {
		return nil, err
	}
	h.mu.Lock()
	h.current = d
	h.mu.Unlock()
	if err := d.startActors(d.topology.Load().tasks); err != nil {
		return nil, err
	}

	// If the leader was lost before h.current was set, Exchange.Lost has not ended this deployment.
	if _, _, why := h.Exchange.Unreachable(without([]string{order.Leader}, h.Name)); why != nil {
		return nil, errors.Join(&unreachableError{order.Leader, why}, d.shutDown(h.HaltTimeout))
	}
	return message.Deployed{Store: h.Store.ID(), Next: h.Store.NextCheckpoint()}, nil
}

// prepareStore makes an attempt the owner of the host's store, and deletes the checkpoints that the leader lacks.
func (h *Host) prepareStore(ctx context.Context, order *message.Deploy) (err error) {
	if order.Joins || h.Store.IsOwner(order.Generation) {
		err = h.Store.Join(ctx, order.Generation)
	} else {
		_, err = h.Store.Begin(ctx, order.Generation)
	}
	if err != nil {
		return err
	}
	return h.Store.Retain(ctx, order.Kept)
}

// without returns hosts except one.
func without(hosts []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return host == name })
}

// reachHosts waits until the host can reach all other hosts of an attempt. It fails if it cannot reach the leader.
func (h *Host) reachHosts(ctx context.Context, order *message.Deploy) error {
	for {
		name, changed, why := h.Exchange.Unreachable(without(order.CurrentHosts(), h.Name))
		if why == nil {
			return nil
		}
		if name == order.Leader {
			return &unreachableError{name, why}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return &unreachableError{name, why}
		}
	}
}

// start lets the tasks of an attempt start, unless the attempt has ended or failed since deploy.
func (h *Host) start(m message.Start) error {
	h.deploying <- struct{}{}
	defer func() { <-h.deploying }()
	d, err := h.running(m.Generation)
	if err != nil {
		return err
	}
	if failure := d.failure.Load(); failure != nil {
		return failure
	}
	d.start(m)
	return nil
}

// halt ends the tasks and returns their last report.
func (h *Host) halt(timeout time.Duration) (any, error) {
	h.deploying <- struct{}{}
	defer func() { <-h.deploying }()
	d := h.deployment()
	if d == nil {
		return message.Report{}, nil
	}
	err := d.shutDown(timeout)
	return d.report(), err
}
