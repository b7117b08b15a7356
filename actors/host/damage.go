package host

import (
	"context"
	"errors"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
)

// startMaintenance lets the store look for damage and repair it, until the host closes.
func (h *Host) startMaintenance() {
	h.requests.running.Go(func() { h.Store.Maintain(h.requests.ctx) })
}

func (h *Host) damage() message.Damaged {
	return message.Damaged{Host: h.Name, Health: h.Store.Health()}
}

// scrub verifies the store at full speed. If the time does not suffice, it has at least seen that all files exist.
func (h *Host) scrub(ctx context.Context, m message.Scrub) message.Damaged {
	ctx, cancel := context.WithTimeout(ctx, m.Within)
	defer cancel()
	err := errors.Join(h.Store.Scrub(ctx, snapshot.FullSpeed), h.Store.CheckFiles(), h.Store.Repair(ctx))
	if err != nil {
		h.Log.Info("the stored state is only partly verified before the final checkpoint", "err", err)
	}
	found := h.damage()
	if lost := found.Health.Savepoints; lost != nil {
		h.Log.Error("savepoints are damaged in this directory; take a new one", "savepoints", lost)
	}
	return found
}

// publish saves the manifest of a new checkpoint.
func (h *Host) publish(m *snapshot.Manifest) (answer any, err error) {
	h.CountHeap(m)
	err = h.Store.Publish(m)
	if errors.Is(err, snapshot.ErrDamagedSegment) {
		return h.damage(), nil
	}
	return message.Done{}, err
}

// reportMissingFiles tells the leader of damage before the barrier of a move, whose checkpoint cannot be repeated.
func (h *Host) reportMissingFiles() {
	_ = h.Store.CheckFiles() // the checkpoint meets the error again
	if d, found := h.deployment(), h.damage(); d != nil && found.Health.Latest != 0 {
		d.sendToLeader(found)
	}
}
