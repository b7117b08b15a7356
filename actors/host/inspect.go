package host

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/peek"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// Steps describes what can be shown of the steps of the flow.
func (h *Host) Steps() []*peek.Step { return h.steps() }

func (h *Host) step(name string) (*peek.Step, error) {
	i := slices.IndexFunc(h.steps(), func(s *peek.Step) bool { return s.Name == name })
	if i < 0 {
		return nil, fmt.Errorf("host %q has no step %q", h.Name, name)
	}
	return h.steps()[i], nil
}

// Attempt returns the generation and the current hosts of the latest attempt, or 0 and nil if there has been none.
func (h *Host) Attempt() (snapshot.Generation, []string) {
	if d := h.deployment(); d != nil {
		order := d.order()
		return order.Generation, order.CurrentHosts()
	}
	return 0, nil
}

func (h *Host) readTap(q message.ReadTap) (message.TapSample, error) {
	s, err := h.step(q.Step)
	if err != nil {
		return message.TapSample{}, err
	}
	if !q.HasKey {
		return h.taps.Read(q, s.Stream, nil), nil
	}
	key, err := s.Stream.Keys.Parse(q.Key)
	if err != nil {
		return message.TapSample{}, err
	}
	return h.taps.Read(q, s.Stream, &key), nil
}

func (h *Host) listDropped(q message.ListDropped) (a message.DroppedList) {
	if d := h.deployment(); d != nil {
		a.Records = d.env.Drops.Latest(q.Step)
	}
	return a
}

// FindState asks the owner of a key group, on any host, for state. The answer is empty if no attempt runs, or if the
// group is on its way. A host knows of the next assignment before its barrier, which may take long to arrive. So the
// other hosts are asked if the expected one does not have the group.
func (h *Host) FindState(ctx context.Context, q message.ReadState) (a message.KeyState, err error) {
	_, expected, ok := h.findOwner(q.Step, q.Hash)
	if !ok {
		return a, nil
	}
	_, hosts := h.Attempt()
	others := slices.DeleteFunc(hosts, func(name string) bool { return name == expected })
	for _, name := range append([]string{expected}, others...) {
		if a, err = As[message.KeyState](h.Ask(ctx, name, q)); err != nil || a.IsAnswered || a.Busy != "" {
			break
		}
	}
	return a, err
}

// taskPatience is how long a host waits for the answer of a task before it says what the task does.
const taskPatience = 2 * time.Second

// readState asks the task of this host that owns a key group, if there is one.
func (h *Host) readState(ctx context.Context, q message.ReadState) (a message.KeyState, err error) {
	d := h.deployment()
	s, err := h.step(q.Step)
	if d == nil || err != nil {
		return a, err
	}
	ctx, cancel := context.WithTimeout(ctx, taskPatience)
	defer cancel()
	defer context.AfterFunc(d.env.Ctx, cancel)()

	v, group := d.vertexOf(q.Step), state.GroupOf(q.Hash, uint64(d.env.KeyGroups))
	for _, t := range d.topology.Load().tasks {
		if t.Vertex != v || !t.Owns(group) || d.env.Ctx.Err() != nil {
			continue
		}
		if a, err = t.ReadState(ctx, q, s.Keys); err != nil || a.IsAnswered || a.Busy != "" {
			break
		}
	}
	if d.env.Ctx.Err() != nil {
		a.Busy = ""
	}
	return a, err
}
