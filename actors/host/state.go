package host

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// checkState checks the segments that a state directory has of a checkpoint.
func (h *Host) checkState(m message.CheckState) (any, error) {
	answer := message.Deployed{Store: h.Store.ID()}
	if h.Replicas != nil {
		answer.Replicas, answer.IsShared = h.Replicas.Stores(), h.Replicas.IsShared()
	}

	s, err := h.openStore(cmp.Or(m.Replica, answer.Store))
	if err != nil {
		return nil, err
	}
	s.AwaitRepair()
	damage, err := s.Check(m.Manifest)
	return answer, errors.Join(operator.Permanent(damage), err)
}

func (h *Host) readSegment(ref snapshot.Ref) ([]byte, error) {
	s, err := h.openStore(ref.Store)
	if err != nil {
		return nil, err
	}
	return s.Read(ref, nil)
}

// openStore returns the host's own store, or the replica of another one. The replica stays open until the host
// closes.
func (h *Host) openStore(id string) (*snapshot.Store, error) {
	if id == h.Store.ID() {
		return h.Store, nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if s := h.replicas[id]; s != nil {
		return s, nil
	}
	if h.Replicas == nil {
		return nil, fmt.Errorf("host %q keeps no replica of the state directory %s", h.Name, id)
	}

	s, err := h.Replicas.Open(id)
	if err == nil {
		h.replicas[id] = s
	}
	return s, err
}
