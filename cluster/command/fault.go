package command

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/cluster/internal/errno"
	"github.com/flyball-stream/flyball/cluster/internal/runner"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A usageError reports a wrong command line.
type usageError struct{ err error }

func usagef(format string, args ...any) error { return &usageError{fmt.Errorf(format, args...)} }

func (e *usageError) Error() string { return e.err.Error() }
func (e *usageError) Unwrap() error { return e.err }

// An Explained is an error whose text has its remedy already. A custom command gets such errors from cluster.Start.
type Explained interface {
	error
	HasRemedy()
}

// errAborted reports that the process ends before its work is saved.
var errAborted = runner.ErrAborted

// printError prints err, if it is not nil, and returns the exit code.
func (a *app) printError(err error) int {
	a.out.reserve()
	if err == nil {
		return ExitOK
	}
	cause, advice, code := a.describeError(err)
	if errors.As(err, new(Explained)) {
		cause, advice = err.Error(), ""
	}
	a.printMessage(slog.LevelError, fmt.Sprintf("%s: %s", a.name(), cause+advice))
	return code
}

// describeError returns the two parts of the text of err, and the exit code. Only the cause may quote the user's data.
func (a *app) describeError(err error) (cause, advice string, code int) {
	cause = err.Error()
	if errors.Is(err, actors.ErrUnfinished) {
		return cause + "; " + runner.NextStart(a.settings.keepsState()), "; -stop-timeout allows more time", ExitAborted
	}
	if errors.Is(err, errAborted) {
		return cause, "", ExitAborted
	}
	if exit, ok := errors.AsType[*ExitError](err); ok {
		return cause, "", exit.Code
	}
	if _, usage := errors.AsType[*usageError](err); usage {
		return cause, fmt.Sprintf("\nRun \"%s -help\" for the flags.", a.called), ExitUsage
	}

	task, isTask := errors.AsType[*message.TaskError](err)
	if errno.Is(err, syscall.EADDRINUSE) && !isTask { // the address of a step is not in these flags
		advice += "\nAnother process uses this address. Stop it, or choose another one (-listen, -http)."
	}
	if refused, ok := errors.AsType[*restore.Error](err); ok {
		advice += "\nNeither state nor output has changed. " +
			remedy.Say("Undo the change, or resume with the program that took the checkpoint.")
		if !slices.ContainsFunc(refused.Refusals, func(r restore.Refusal) bool { return r.IsFinal }) {
			advice += " " + remedy.Say("-drop-state discards what is listed: such state starts empty, and output") +
				" that is uncommitted is lost."
		}
	}
	if isTask {
		cause += a.describePanic(task)
		if remedy := task.Remedy(); remedy != "" {
			advice += "\n" + remedy
		}
	} else if a.isStateDiskFull(err) {
		advice += "\nFree some space for the state directory, or move it to a larger disk (-state), and run again."
	}
	return cause, advice + a.describeTakenNames(), ExitFailure
}

// describeTakenNames names the flags of Flyball whose names the flow has taken, because a remedy may advise them.
func (a *app) describeTakenNames() (note string) {
	if a.invocation == nil {
		return ""
	}
	for _, p := range a.settingFlags {
		if slices.ContainsFunc(a.flowFlags, func(q *param) bool { return slices.Contains(q.names(), p.name) }) {
			note += fmt.Sprintf("\nThe flow has a parameter -%s, so Flyball's flag is -%s%[1]s.", p.name, reserved)
		}
	}
	return note
}

// isStateDiskFull reports whether an error is that of a full disk, and names no file outside the state directory.
func (a *app) isStateDiskFull(err error) bool {
	if !errno.Is(err, syscall.ENOSPC) || a.settings.State == "" {
		return false
	}
	file, isOfFile := errors.AsType[*fs.PathError](err)
	return !isOfFile || strings.Contains(file.Path, a.settings.State)
}

// describePanic returns the stack of a panic in the flow's code, or "". It omits the engine's part of the stack unless
// the log level is debug.
func (a *app) describePanic(task *message.TaskError) string {
	stack := strings.TrimSpace(string(task.Stack()))
	if stack == "" {
		return ""
	}
	if a.settings.LogLevel != "debug" {
		stack = flowFrames.ReplaceAllString(stack, "$1")
	}
	return "\n\n" + stack + "\n"
}

const modulePath = "github.com/flyball-stream/flyball"

// flowFrames matches a stack trace of a panic in a flow's function. Its group has the frames between the panic and the
// engine: the flow's functions and the operator that called them. Each frame has two lines, the function and its
// position. Other stack traces do not match and are printed whole.
var flowFrames = regexp.MustCompile(
	`(?s).*\npanic\([^\n]*\n[^\n]*\n(.*?)\n` + regexp.QuoteMeta(modulePath) + `/actors[./].*`)
