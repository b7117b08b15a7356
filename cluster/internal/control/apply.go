package control

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/actors/env"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// ErrNoLeader says that nothing could be committed in time, because too few servers reach each other.
var ErrNoLeader = errors.New("no leader")

// refusals has the errors that callers can recognize in an answer. All other errors are only strings.
var refusals = map[controlv1.Answer_Refusal]error{
	controlv1.Answer_REFUSAL_STALE:     ErrStale,
	controlv1.Answer_REFUSAL_NO_LEADER: ErrNoLeader,
}

// applyPause is the time between two attempts to apply a command.
const applyPause = 20 * time.Millisecond

// Apply proposes a command to the leader, whichever node that is, and returns when this node knows the result too.
// It tries again until ctx ends. Then the error is [ErrNoLeader], and the command may still have been committed.
func (c *Control) Apply(ctx context.Context, command *controlv1.Command) error {
	command = proto.CloneOf(command)
	command.Format = formatOf(command)
	for {
		a, err := c.askLeader(ctx, command)
		if err == nil {
			if err = c.awaitIndex(ctx, a.Index); err == nil {
				return errorOf(a)
			}
		}
		env.Wait(ctx, applyPause)
		if ctx.Err() != nil {
			return fmt.Errorf("commit to the Raft log: %w: %w (%w)", ErrNoLeader, err, context.Cause(ctx))
		}
		if c.ctx.Err() != nil {
			return fmt.Errorf("commit to the Raft log: %w: this node has closed", ErrNoLeader)
		}
	}
}

// ReadBarrier waits until this node has applied every command that the cluster had committed at the time of the call.
// [Control.State] is then at least that recent. Errors are those of [Control.Apply].
//
// The barrier is a log entry of its own, because the read index of Raft's paper is not in hashicorp/raft, and its
// Barrier works only on the leader. The entry forgets the job with the empty name, which no job has. So it changes
// nothing, and nodes of all releases can apply it.
func (c *Control) ReadBarrier(ctx context.Context) error {
	return c.Apply(ctx, &controlv1.Command{Decision: &controlv1.Command_ForgetJob{ForgetJob: &controlv1.ForgetJob{}}})
}

// Remove asks the cluster to forget a node that will not come back: it loses its vote, and its name is among the
// RemovedNodes of the state until it does come back. A node that is there is refused.
func (c *Control) Remove(ctx context.Context, name string) error {
	if err := c.checkAbsent(name); err != nil {
		return err
	}
	return c.Apply(ctx, removal(name, false))
}

// checkAbsent refuses the removal of a node that this one sees.
func (c *Control) checkAbsent(name string) error {
	if slices.ContainsFunc(c.known(), func(n Node) bool { return n.Name == name }) {
		return fmt.Errorf("remove node %s: it is there; stop it first", name)
	}
	return nil
}

// removal returns the command that removes a node, or takes that back.
func removal(name string, back bool) *controlv1.Command {
	return &controlv1.Command{Format: 2, Decision: &controlv1.Command_RemoveNode{RemoveNode: &controlv1.RemoveNode{
		Name: name, Back: back,
	}}}
}

// askLeader asks the leader to commit a command, once.
func (c *Control) askLeader(ctx context.Context, command *controlv1.Command) (*controlv1.Answer, error) {
	a := &controlv1.Answer{}
	if c.raft.State() == raft.Leader {
		a = c.propose(command)
	} else {
		address, id := c.raft.LeaderWithID()
		if id == "" {
			return nil, errors.New("none is known")
		}
		ctx, cancel := c.whileLeads(ctx, id)
		defer cancel()
		conn, err := c.streams.call(ctx, parseNode(address), command)
		if err != nil {
			return nil, err
		}
		defer conn.Close()
		stopWatching := context.AfterFunc(ctx, func() { _ = conn.Close() }) // ends the read below
		defer stopWatching()
		if err := protodelim.UnmarshalFrom(unbuffered{conn}, a); err != nil {
			return nil, fmt.Errorf("hear from node %s: %w", parseNode(address).Name, err)
		}
	}
	if a.Refusal == controlv1.Answer_REFUSAL_NO_LEADER {
		return nil, errorOf(a)
	}
	return a, nil
}

// propose appends a command to the log, and returns the answer for the caller when the command has been applied. Only
// the leader can.
func (c *Control) propose(command *controlv1.Command) *controlv1.Answer {
	if command.Format > MaxFormat {
		return newAnswer(0, fmt.Errorf("the leader, node %s, does not know this command and needs an upgrade", c.Name))
	}
	if r := command.GetRemoveNode(); r != nil && !r.Back {
		if err := c.checkAbsent(r.Name); err != nil { // the leader would take the removal back at once
			return newAnswer(0, err)
		}
	}
	data, err := proto.Marshal(command)
	if err != nil {
		return newAnswer(0, err)
	}
	c.passProposal(command)
	f := c.raft.Apply(data, 0)
	if err := c.await(f); err != nil {
		return newAnswer(0, remoteError{ErrNoLeader, err.Error()})
	}
	err, _ = f.Response().(error)
	return newAnswer(f.Index(), err)
}

// newAnswer returns the answer to another node for a command at a position of the log.
func newAnswer(index uint64, err error) *controlv1.Answer {
	a := &controlv1.Answer{Index: index}
	if err == nil {
		return a
	}
	a.Refusal, a.Text = controlv1.Answer_REFUSAL_INVALID, err.Error()
	for refusal, known := range refusals {
		if errors.Is(err, known) {
			a.Refusal = refusal
		}
	}
	return a
}

// errorOf returns the error that an answer reports, if any.
func errorOf(a *controlv1.Answer) error {
	if a.Refusal == controlv1.Answer_REFUSAL_UNSPECIFIED {
		return nil
	}
	return remoteError{refusals[a.Refusal], a.Text}
}

// remoteError is an error with the text that another node has given it.
type remoteError struct {
	error
	text string
}

func (e remoteError) Error() string { return e.text }
func (e remoteError) Unwrap() error { return e.error }

var errNotHeard = errors.New("it is committed, and this node has not heard of it yet")

// awaitIndex waits until the state of this node includes a position of the log.
func (c *Control) awaitIndex(ctx context.Context, index uint64) error {
	for {
		changed := c.Changed()
		if c.State().Index >= index {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return errNotHeard
		case <-c.ctx.Done():
			return errNotHeard
		}
	}
}
