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
	"github.com/flyball-stream/flyball/cluster/internal/runner"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A usageError reports a wrong command line.
type usageError struct{ error }

func usagef(format string, args ...any) error { return &usageError{fmt.Errorf(format, args...)} }

func (e *usageError) Unwrap() error { return e.error }

// errAborted reports that the process ends before its work is saved.
var errAborted = runner.ErrAborted

// printError prints err, if it is not nil, and returns the exit code.
func (a *app) printError(err error) int {
	a.out.reserve()
	if err == nil {
		return ExitOK
	}
	text, code := a.describeError(err)
	a.printMessage(slog.LevelError, fmt.Sprintf("%s: %s", a.name(), text))
	return code
}

// describeError returns the text of err with a remedy, and the exit code.
func (a *app) describeError(err error) (text string, code int) {
	text = err.Error()
	if errors.Is(err, actors.ErrUnfinished) {
		next := runner.NextStart(a.settings.State)
		return fmt.Sprintf("%s; %s; -stop-timeout allows more time", text, next), ExitAborted
	}
	if errors.Is(err, errAborted) {
		return text, ExitAborted
	}
	if _, usage := errors.AsType[*usageError](err); usage {
		return fmt.Sprintf("%s\nRun \"%s -help\" for the flags.", text, a.called), ExitUsage
	}

	if errors.Is(err, syscall.EADDRINUSE) {
		text += "\nAnother process uses this address. Stop it, or choose another one (-listen, -http)."
	}
	if refused, ok := errors.AsType[*restore.Error](err); ok {
		text += "\nNeither state nor output has changed. " +
			remedy.Say("Undo the change, or resume with the program that took the checkpoint.")
		if !slices.ContainsFunc(refused.Refusals, func(r restore.Refusal) bool { return r.IsFinal }) {
			text += " " + remedy.Say("-drop-state discards what is listed: such state starts empty, and output") +
				" that was prepared but is not visible yet is lost."
		}
	}
	task, isTask := errors.AsType[*message.TaskError](err)
	if isTask {
		text += a.describeTaskError(task)
	} else if a.isStateDiskFull(err) {
		text += "\nFree some space for the state directory, or move it to a larger disk (-state), and run again."
	}
	return text + a.describeTakenNames(), ExitFailure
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
	if !errors.Is(err, syscall.ENOSPC) || a.settings.State == "" {
		return false
	}
	file, isOfFile := errors.AsType[*fs.PathError](err)
	return !isOfFile || strings.Contains(file.Path, a.settings.State)
}

// describeTaskError returns the stack of a panic in the flow's code and the remedy of the failure. It omits the
// engine's part of the stack unless the log level is debug.
func (a *app) describeTaskError(task *message.TaskError) (text string) {
	if stack := strings.TrimSpace(string(task.Stack())); stack != "" {
		if a.settings.LogLevel != "debug" {
			stack = flowFrames.ReplaceAllString(stack, "$1")
		}
		text = "\n\n" + stack + "\n"
	}
	if remedy := task.Remedy(); remedy != "" {
		text += "\n" + remedy
	}
	return text
}

const modulePath = "github.com/flyball-stream/flyball"

// flowFrames matches a stack trace of a panic in a flow's function. Its group has the frames between the panic and the
// engine: the flow's functions and the operator that called them. Each frame has two lines, the function and its
// position. Other stack traces do not match and are printed whole.
var flowFrames = regexp.MustCompile(
	`(?s).*\npanic\([^\n]*\n[^\n]*\n(.*?)\n` + regexp.QuoteMeta(modulePath) + `/actors[./].*`)
