package command

import (
	"context"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/script"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Driver is a command that writes scripts and runs them. It has the flags of the command run, too.
type Driver struct {
	// Name, Args, Usage and Flags are as in a [Command].
	Name, Args, Usage string
	Flags             any
	// RunHelp replaces the help texts of some flags of run, with their defaults. The text "-" hides a flag.
	RunHelp map[string]string
	// Examples has lines for the help text, in which PROG stands for the program.
	Examples string
	// Mends reports whether the driver removes the cause of an error itself. A standby that cannot take over for such an
	// error returns it from [Host.Run], and does not try again. Mends may be nil.
	Mends func(error) bool
	// Observe is called now and then with the stats of the script that runs. It must be fast, and may be nil.
	Observe func(stats.Job)
	// Run executes the command. Ctx ends when the program is interrupted.
	Run func(ctx context.Context, h Host, args []string) error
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
		Flags:       slices.Concat(flags(own, strings.ToUpper(d.Name[:1])+d.Name[1:]), withHelp(a.runFlags(), d.RunHelp)),
		Action: func(ctx context.Context, cmd *cli.Command) error {
			ctx, done := a.interruptible(ctx)
			defer done()
			a.isDriven, a.mends, a.observes = true, d.Mends, d.Observe
			return d.Run(ctx, driverHost{a, cmd}, cmd.Args().Slice())
		},
	}
}

// warnOnce prints the warnings of a driver's script that its previous script did not have, at whatever position.
func (a *app) warnOnce(warnings []plan.Warning) {
	before := a.shownWarnings
	a.shownWarnings = nil
	for _, w := range warnings {
		if !slices.Contains(before, w.Text) {
			a.warn(w.String())
		}
		a.shownWarnings = append(a.shownWarnings, w.Text)
	}
}

// withHelp applies [Driver.RunHelp] to flags. It leaves their params alone, because other commands share these.
func withHelp(list []cli.Flag, texts map[string]string) []cli.Flag {
	for _, flag := range list {
		f := flag.(*cli.GenericFlag)
		if help, ok := texts[f.Name]; ok {
			shown := param{help: help, kind: f.Value.(*param).kind}
			f.Usage, f.Hidden = help, help == hidden
			f.SetStringer(func(cli.Flag) string { return shown.usage(f.Name) })
		}
	}
	return list
}

// A Host is the program as a [Driver] sees it. Only Say and Warn may be called during Run.
type Host interface {
	// Stdout returns the writer for the results of the command.
	Stdout() io.Writer
	// Flag returns the value of one of run's flags, or "" if neither the command line nor the environment sets it.
	Flag(name string) string
	// SetFlags sets some of run's flags, and checks that all fit together.
	SetFlags(values map[string]string) error
	// Run runs a script until it fails, the user stops it, or ctx ends. It may be called again.
	Run(ctx context.Context, file, text string) error
	// Say prints a message, unless -quiet is set.
	Say(format string, args ...any)
	// Warn prints warnings.
	Warn(texts ...string)
	// Confirm returns an error if a user at a terminal does not answer a question with yes.
	Confirm(question string) error
}

// driverHost implements [Host]. If [Options] reached its fields, each user's package would compile their generic types.
type driverHost struct {
	app *app
	cmd *cli.Command
}

func (h driverHost) Stdout() io.Writer { return h.app.Stdout }

func (h driverHost) Flag(name string) string {
	if p := selectParams(h.app.settingFlags, name)[0]; len(p.given) > 0 {
		return p.String()
	}
	return ""
}

func (h driverHost) SetFlags(values map[string]string) error {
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

func (h driverHost) Run(ctx context.Context, file, text string) error {
	if err := h.app.setArguments([]string{script.FileFlag + "=" + file, script.TextFlag + "=" + text}); err != nil {
		return err
	}
	return h.app.run(ctx, h.cmd)
}

func (h driverHost) Say(format string, args ...any) {
	if !h.app.settings.Quiet {
		h.app.printf(format, args...)
	}
}

func (h driverHost) Warn(texts ...string) { h.app.warn(texts...) }

func (h driverHost) Confirm(question string) error { return h.app.confirm(question) }
