package command

import (
	"context"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/cluster/internal/script"
)

// A Driver is a command that writes scripts and runs them. It has the flags of the command run, too.
type Driver struct {
	// Name, Args, Usage and Flags are as in a [Command].
	Name, Args, Usage string
	Flags             any
	// Examples has lines for the help text, in which PROG stands for the program.
	Examples string
	// Run executes the command. Ctx ends when the program is interrupted.
	Run func(ctx context.Context, h *Host, args []string) error
}

// An ExitError ends the program with another code than [ExitFailure].
type ExitError struct {
	Code int
	Err  error
}

// Error returns the text of Err.
func (e *ExitError) Error() string { return e.Err.Error() }

func (a *app) driverCommand(d Driver) *cli.Command {
	own := slices.Concat(paramsIn(d.Flags), paramsIn(&a.confirmFlags))
	return &cli.Command{
		Name: d.Name, ArgsUsage: d.Args, Usage: d.Usage,
		Description: "Examples:" + strings.ReplaceAll(d.Examples, "PROG", a.name()),
		Flags:       slices.Concat(flags(own, strings.ToUpper(d.Name[:1])+d.Name[1:]), a.runFlags()),
		Action: func(ctx context.Context, cmd *cli.Command) error {
			ctx, done := a.interruptible(ctx)
			defer done()
			a.isDriven = true
			return d.Run(ctx, &Host{a.Stdout, a, cmd}, cmd.Args().Slice())
		},
	}
}

// A Host is the program as a [Driver] sees it. Only Say and Warn may be called during Run.
type Host struct {
	// Stdout gets the results of the command.
	Stdout io.Writer

	app *app
	cmd *cli.Command
}

// Flag returns the value of one of run's flags, or "" if neither the command line nor the environment sets it.
func (h *Host) Flag(name string) string {
	if p := selectParams(h.app.settingFlags, name)[0]; len(p.given) > 0 {
		return p.String()
	}
	return ""
}

// SetFlags sets some of run's flags, and checks that all fit together.
func (h *Host) SetFlags(values map[string]string) error {
	for name, value := range values {
		if err := selectParams(h.app.settingFlags, name)[0].Set(value); err != nil {
			return err
		}
	}
	if err := h.app.settings.check(); err != nil {
		return &usageError{err}
	}
	_, err := h.app.serverGuard()
	return err
}

// Run runs a script until it fails, the user stops it, or ctx ends. It may be called again.
func (h *Host) Run(ctx context.Context, file, text string) error {
	if err := h.app.setArguments([]string{script.FileFlag + "=" + file, script.TextFlag + "=" + text}); err != nil {
		return err
	}
	return h.app.run(ctx, h.cmd)
}

// Say prints a message, unless -quiet is set.
func (h *Host) Say(format string, args ...any) {
	if !h.app.settings.Quiet {
		h.app.printf(format, args...)
	}
}

// Warn prints warnings.
func (h *Host) Warn(texts ...string) { h.app.warn(texts...) }

// Confirm returns an error if a user at a terminal does not answer a question with yes.
func (h *Host) Confirm(question string) error { return h.app.confirm(question) }
