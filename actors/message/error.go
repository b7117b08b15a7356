package message

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/spill"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
	linkv1 "github.com/flyball-stream/flyball/proto/link/v1"
)

// Kind classifies failures for the restart policy and for the advice to users.
type Kind int

// The kinds of failure. Their numbers are stable. New kinds are appended.
const (
	Internal    Kind = iota // a broken invariant of the engine
	User                    // a function of the flow's author
	Source                  // reading
	Sink                    // writing or committing
	State                   // saving or restoring state
	Network                 // a connection between nodes
	Lost                    // a node is gone
	Memory                  // the state does not fit the goals for memory and disk
	Unavailable             // a service that the flow reads or writes does not answer
	Unready                 // a source or sink cannot start
	Input                   // a piece of input is not a record
	Hung                    // a stop has given up the calls of a service
)

var kindNames = [...]string{
	"internal", "user", "source", "sink", "state", "network", "lost", "memory", "unavailable", "unready", "input",
	"hung",
}

// String returns the name of the kind in lower case.
func (k Kind) String() string { return kindNames[k] }

// A TaskError is the failure of a task, with its step.
type TaskError struct {
	Flow    string
	Step    string
	Subtask int
	Attempt int // 0 if the failure was before the attempt had started
	Kind    Kind
	Host    string // that has reported it to the leader, or ""; see [HostOf]
	Err     error  `flyball:"-"` // travels as text
}

// Error returns the flow, step, subtask and cause. The text is the same for each attempt that fails in the same way.
func (e *TaskError) Error() string {
	if e.Step == "" {
		return fmt.Sprintf("flow %q: %v", e.Flow, e.Err)
	}
	if e.Attempt == 0 { // between two attempts, when there are no tasks
		return fmt.Sprintf("flow %q: step %q: %v", e.Flow, e.Step, e.Err)
	}
	return fmt.Sprintf("flow %q: step %q: subtask %d: %v", e.Flow, e.Step, e.Subtask, e.Err)
}

// Unwrap returns the cause.
func (e *TaskError) Unwrap() error { return e.Err }

// Stack returns the stack of the panic that caused the error, or nil.
func (e *TaskError) Stack() []byte { return stackOf(e.Err) }

func stackOf(err error) []byte {
	if p, ok := errors.AsType[*operator.Panic](err); ok {
		return p.Stack
	}
	return nil
}

// AtStep returns err as the failure of a step. If err already names a step, which is further down the chain, AtStep
// returns it unchanged. The task adds the other fields.
func AtStep(err error, step string, kind Kind) error {
	if err == nil {
		return nil
	}
	return wrapAtStep(err, step, kind)
}

// wrapAtStep is apart from AtStep because finding the type of an error allocates, and AtStep runs for every batch.
func wrapAtStep(err error, step string, kind Kind) error {
	if _, hasStep := errors.AsType[*TaskError](err); hasStep || errors.Is(err, operator.ErrStopped) {
		return err
	}
	return &TaskError{Step: step, Kind: KindOf(err, kind), Err: err}
}

// KindOf returns the kind of an error, or otherwise if the error does not tell.
func KindOf(err error, otherwise Kind) Kind {
	var t *TaskError
	switch {
	case errors.As(err, &t):
		return t.Kind
	case errors.As(err, new(*state.ReadError)):
		return State
	case errors.As(err, new(*spill.WriteError)):
		return Memory
	case errors.Is(err, ErrAbsent):
		return Lost
	case operator.IsUnavailable(err):
		return Unavailable
	case errors.As(err, new(snapshot.Damage)):
		return State
	}
	return otherwise
}

// A hostError is an error with the host on which it has occurred.
type hostError struct {
	error
	host string
}

func (e *hostError) Unwrap() error { return e.error }

// OnHost returns err, which may be nil, as an error of a host. Its text stays the same.
func OnHost(err error, host string) error {
	if err == nil || host == "" {
		return err
	}
	return &hostError{err, host}
}

// HostOf returns the host on which an error has occurred, or "" if the error does not tell.
func HostOf(err error) string {
	if e, ok := errors.AsType[*hostError](err); ok {
		return e.host
	}
	if e, ok := errors.AsType[*TaskError](err); ok {
		return e.Host
	}
	return ""
}

// FailureOf returns the fields of an error, also of one that another host has sent.
func FailureOf(err error) *stats.Failure {
	f := &stats.Failure{}
	if task, ok := errors.AsType[*TaskError](err); ok {
		f.Step, f.Kind, f.Remedy = task.Step, task.Kind.String(), task.Remedy()
	} else if remote, ok := errors.AsType[*remoteError](err); ok {
		*f = remote.failure
	}
	f.Cause, f.Values = operator.Redact(err)
	f.At = env.ParseStack(string(stackOf(err))).UserLine()
	return f
}

// IsLasting reports whether another attempt would fail in the same way.
func IsLasting(err error) bool {
	return operator.IsPermanent(err) || errors.Is(err, snapshot.ErrFenced) || errors.Is(err, snapshot.ErrClosed)
}

// ErrAbsent says that a host is gone. A node answers a request for a host that it does not have with this error, and
// the error of a host that cannot reach another one wraps it.
var ErrAbsent = errors.New("it does not run the flow")

// A remoteError is an error of another process.
type remoteError struct {
	text    string
	cause   error         // an [operator.Panic], [ErrAbsent], or nil
	failure stats.Failure // empty if the process runs an earlier release
}

func (e *remoteError) Error() string { return e.text }

func (e *remoteError) Unwrap() error { return e.cause }

func (e *remoteError) Redact() (string, []string) {
	return cmp.Or(e.failure.Cause, e.text), e.failure.Values
}

func errorToWire(err error) *linkv1.Error {
	if err == nil {
		return nil
	}
	f := FailureOf(err)
	e := &linkv1.Error{
		Text: validText(err.Error()), Stack: stackOf(err), Permanent: IsLasting(err),
		Absent: errors.Is(err, ErrAbsent), Unavailable: operator.IsUnavailable(err), Denied: operator.IsDenied(err),
		Step: validText(f.Step), Kind: f.Kind, Cause: validText(f.Cause), Remedy: f.Remedy,
	}
	for _, v := range f.Values {
		e.Values = append(e.Values, validText(v))
	}
	return e
}

// validText replaces bytes that are no UTF-8, which a message cannot have.
func validText(s string) string { return strings.ToValidUTF8(s, "\ufffd") }

func errorFromWire(e *linkv1.Error) error {
	if e == nil {
		return errors.New("it does not say why")
	}

	remote := &remoteError{
		text:    e.Text,
		failure: stats.Failure{Step: e.Step, Kind: e.Kind, Cause: e.Cause, Values: e.Values, Remedy: e.Remedy},
	}
	if s := e.GetStack(); s != nil {
		remote.cause = &operator.Panic{Value: remote.text, Stack: s}
	} else if e.GetAbsent() {
		remote.cause = ErrAbsent
	}

	err := error(remote)
	if e.GetDenied() {
		err = operator.Denied(err)
	} else if e.GetPermanent() {
		err = operator.Permanent(err)
	}
	if e.GetUnavailable() {
		err = operator.Unavailable(err)
	}
	return err
}
