package control

import (
	"fmt"
	"io"
	"slices"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// stateMachine applies the log to the state of a node. Raft calls its methods from one goroutine.
type stateMachine struct{ *Control }

// Apply implements [raft.FSM]. It returns an error if the command is refused.
func (m *stateMachine) Apply(l *raft.Log) any {
	if err := m.Err(); err != nil {
		return err
	}
	var c controlv1.Command
	if err := proto.Unmarshal(l.Data, &c); err != nil || c.Format > MaxFormat {
		// Nodes that know the command would have another state.
		return m.setStuck(fmt.Errorf("entry %d of the log has format %d, and this program knows %d: upgrade this node",
			l.Index, c.Format, MaxFormat))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	next, err := NextState(m.state, l.Index, &c)
	if isRoutine(m.state, &c) {
		m.notifyRoutine()
	} else {
		m.notify()
	}
	m.state = next
	if c.GetRemoveNode() != nil {
		env.Notify(m.nodesChanged) // the leader takes the vote from the node
	}
	return err
}

// isRoutine reports whether a command completes a checkpoint with the epoch and the holders of the one before.
func isRoutine(before *controlv1.State, c *controlv1.Command) bool {
	next := c.GetCompleteCheckpoint()
	last := LatestCheckpoint(before.Jobs[next.GetName()])
	return last != nil && c.SetTrial == nil && last.Run == next.GetRun() && slices.Equal(last.Holders, next.GetHolders())
}

// setStuck stops the state from following the log, and returns the reason.
func (m *stateMachine) setStuck(why error) error {
	m.Log.Error("cannot follow the Raft log", "err", why)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stuckErr = why
	return why
}

// Err returns why this node can no longer apply the log, or nil.
func (c *Control) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stuckErr
}

// Snapshot implements [raft.FSM].
func (m *stateMachine) Snapshot() (raft.FSMSnapshot, error) {
	return stateSnapshot{m.State()}, m.Err()
}

var restorePoint = failpoint.New("control.restore-snapshot")

// Restore implements [raft.FSM].
func (m *stateMachine) Restore(from io.ReadCloser) error {
	restorePoint.Hit()
	data, err := io.ReadAll(from)
	if err != nil {
		return err
	}
	s := &controlv1.State{}
	if err := proto.Unmarshal(data, s); err != nil {
		return fmt.Errorf("read snapshot of the cluster state: %w", err)
	}
	if s.Format > MaxFormat {
		_ = m.setStuck(fmt.Errorf("the Raft snapshot has format %d, and this program knows %d: update this "+
			"node", s.Format, MaxFormat))
		return nil // an error would end the process
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state, m.stuckErr = s, nil
	m.notify()
	return nil
}

// stateSnapshot is the state at one position of the log.
type stateSnapshot struct{ state *controlv1.State }

// Persist implements [raft.FSMSnapshot].
func (s stateSnapshot) Persist(to raft.SnapshotSink) error {
	data, err := proto.Marshal(s.state)
	if err != nil {
		return err
	}
	if _, err := to.Write(data); err != nil {
		return err
	}
	return to.Close()
}

// Release implements [raft.FSMSnapshot].
func (s stateSnapshot) Release() {}
