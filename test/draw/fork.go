package draw

import (
	"context"
	"errors"
	"slices"

	"github.com/flyball-stream/flyball/dataflow"
)

// A Mark has what the outputs of a [Flow] have shown at one moment.
type Mark struct {
	events  [][]Event // by output
	mirrors []*mirror // likewise; nil for other sinks
}

// Mark returns the output so far.
func (f *Flow) Mark() (m Mark, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, d := range f.run.destinations {
		events, failed := d.Read()
		m.events, m.mirrors = append(m.events, events), append(m.mirrors, d.mirror.clone())
		err = errors.Join(err, failed)
	}
	return m, err
}

// Fork returns a flow with all its input, and with outputs of its own that begin as they were at a mark. If that has
// the output of a checkpoint and none that is later, a run of the fork from that checkpoint must pass [Flow.Check].
func (f *Flow) Fork(m Mark) (*Flow, error) {
	fork, err := NewFlow(f.run.t, f.script)
	if err != nil {
		return nil, err
	}
	fork.Feed(Portions)
	for i, d := range fork.run.destinations {
		if d.mirror != nil {
			d.mirror.copyFrom(m.mirrors[i])
			continue
		}
		rest := Memory.Open(f.run.t, nil, nil)
		fork.run.destinations[i] = &Destination{
			Write: func(s events, name string) { dataflow.Write(s, name, forkedSink{rest.memory}) },
			Read: func() ([]Event, error) {
				later, err := rest.Read()
				return slices.Concat(m.events[i], later), err
			},
		}
	}
	return fork, nil
}

// A forkedSink ignores the tokens of the sink that it replaces, whose output is in the mark.
type forkedSink struct{ dataflow.Sink[Event] }

func (s forkedSink) Commit(ctx context.Context, token []byte) error {
	_ = s.Sink.Commit(ctx, token) // fails only for an unknown token
	return nil
}

// clone returns nil if m is nil.
func (m *mirror) clone() *mirror {
	if m == nil {
		return nil
	}
	c := &mirror{}
	c.copyFrom(m)
	return c
}

// copyFrom gives an unused mirror the contents of another.
func (m *mirror) copyFrom(other *mirror) {
	other.mu.Lock()
	defer other.mu.Unlock()
	m.committed, m.lastFill, m.mirrored = other.committed, other.lastFill, other.mirrored
	m.rows = slices.Clone(m.rows)
}
