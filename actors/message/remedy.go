package message

import (
	"errors"
	"io/fs"
	"net"
	"syscall"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// Remedy returns what the user can do about the failure, or "".
func (e *TaskError) Remedy() string {
	if remote, ok := errors.AsType[*remoteError](e.Err); ok {
		return remote.failure.Remedy
	}
	if _, ok := errors.AsType[*state.ReadError](e.Err); ok {
		return spillRemedy
	}
	if _, ok := errors.AsType[*operator.ConsentError](e.Err); ok {
		return "" // it has its own
	}
	if operator.IsDenied(e.Err) {
		return loginRemedy
	}
	if e.Kind == Input {
		return remedy.Say("Part of the input is not a record. Fix the input or the flow and rerun.") + " " +
			remedy.Say(remedy.DropBad) + "."
	}
	if errors.As(e.Err, new(*fs.PathError)) || errors.As(e.Err, new(syscall.Errno)) {
		return e.systemRemedy()
	}
	if e.Kind == User {
		return remedy.Say("The step failed. Fix it and rerun; with -state the flow resumes from its last " +
			"commit. If bad records are the cause, dataflow.TryMap can send them to a stream.")
	}
	if e.isOfConnector() && operator.IsPermanent(e.Err) {
		return "" // only the connector knows whether input, flow or service is at fault, and its error says so
	}
	return remedies[e.Kind].record
}

func (e *TaskError) isOfConnector() bool { return e.Kind == Source || e.Kind == Sink }

// systemRemedy returns the remedy for an error of the operating system.
func (e *TaskError) systemRemedy() string {
	text, isConnector := remedies[e.Kind].system, e.isOfConnector()
	switch network, isNetwork := errors.AsType[*net.OpError](e.Err); {
	case isNetwork && network.Op == "listen":
		return listenRemedy
	case isNetwork && isConnector:
		text = networkRemedy
	case e.Kind == Sink && errors.Is(e.Err, fs.ErrPermission):
		text = "The sink cannot be written. Check that this user may write there, then rerun."
	}
	if isConnector && !operator.IsPermanent(e.Err) {
		text += restartsRemedy
	}
	return text
}

// remedies has the remedies for other kinds of failure: one for errors of the operating system, such as a missing file,
// and one for all other errors, which are mostly about records.
var remedies = map[Kind]struct{ system, record string }{
	User: {
		system: "The step cannot use a file or service that it needs. Check that it exists and is " +
			"accessible, then rerun.",
	},
	Source: {
		"The source cannot be read. Check that it exists and is readable, then rerun.",
		"The input cannot be read as the flow expects. Fix the input or the flow and rerun.",
	},
	Sink: {
		"The sink cannot be written. Check that it exists and has free space, then rerun.",
		"The sink does not accept the output. Remove the cause, in the flow or in the place that it writes to, " +
			"and rerun; with -state the flow resumes from its last commit.",
	},
	State: {
		"The state directory cannot be used. Check that it exists, is writable and has free " +
			"space and inodes, then rerun.",
		"State cannot be saved or restored. The command checkpoints list, with the same -state or " +
			"-copies-url, shows the checkpoints; -from ID starts from an earlier one.",
	},
	Unavailable: {serviceRemedy, serviceRemedy},
	Internal:    {bugRemedy, bugRemedy},
}

const (
	serviceRemedy = "A service that the flow reads or writes does not answer. Check its address and whether it runs, " +
		"then rerun. A flow that has a checkpoint waits for it instead."

	restartsRemedy = " -restart-attempts and -restart-backoff set how long a flow keeps trying."

	networkRemedy = "The connection to a service has failed. Check its address and whether it runs, then rerun."

	listenRemedy = "The step cannot listen at its address. Give it one that is free and that this user may open, " +
		"then rerun."

	loginRemedy = "The flow cannot log in to a service. Check the address, the credentials and the TLS settings. " +
		"A running flow waits and reads its secrets again; rerun one that has ended."

	spillRemedy = "State that was evicted to the disk cannot be read back. Checkpoints do not depend on it. " +
		"Check the disk, or choose another one (-spill-dir), then rerun."

	bugRemedy = "This is a bug in Flyball, not in the flow. The last checkpoint is intact. Please report it."
)
