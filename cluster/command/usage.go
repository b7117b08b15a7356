package command

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/dataflow/secret"
)

// checkUsage makes c and all commands below it check their arguments and report usage errors in the same way, and adds
// examples to their help texts. Call has the names of c and of the commands above it, without the program's name.
func (a *app) checkUsage(c *cli.Command, call string) {
	c.OnUsageError = a.convertUsageError
	c.Description = strings.TrimSpace(c.Description + a.examplesOf(call))
	// Read the command before the library adds an action and more commands to it.
	x := syntax{name: c.Name, call: call, arguments: c.ArgsUsage, acts: c.Action != nil}
	for _, sub := range c.Commands {
		a.checkUsage(sub, strings.TrimSpace(call+" "+sub.Name))
		sub.HideHelpCommand = true
		x.commands = append(x.commands, sub.Name)
	}
	c.ArgValidator = func(_ context.Context, cmd *cli.Command) error {
		if cmd != c && cmd.Name == "help" { // the library's own command has no validator
			cmd.Action = showHelp
			return nil
		}
		a.called = cmd.FullName()
		return x.check(cmd.Args().Slice())
	}
}

// showHelp executes the command help. Its arguments name a command, which may be below another one.
func showHelp(ctx context.Context, help *cli.Command) error {
	var parent *cli.Command
	c := help.Root()
	for _, name := range help.Args().Slice() {
		if c.Command(name) == nil {
			var names []string
			for _, sub := range c.Commands {
				names = append(names, sub.Name)
			}
			return didYouMean(usagef("help: %s has no command %q", c.Name, name), "", name, names)
		}
		parent, c = c, c.Command(name)
	}
	if parent == nil {
		return cli.ShowRootCommandHelp(c)
	}
	return cli.ShowCommandHelp(ctx, parent, c.Name)
}

// A syntax describes what may follow the name and the flags of a command.
type syntax struct {
	name, call string   // without and with the names of the commands above it
	arguments  string   // names; one in brackets is optional, and the last may end in "..." for any number of arguments
	acts       bool     // it can stand without one of the commands below it
	commands   []string // below it; there are then no arguments
}

// check returns an error if args do not follow the syntax.
func (x syntax) check(args []string) error {
	first := ""
	if len(args) > 0 {
		first = args[0]
	}
	if !x.acts {
		err := usagef("%s: want one of %s", x.name, strings.Join(x.commands, ", "))
		return didYouMean(err, "", first, x.commands)
	}
	if len(x.commands) > 0 && len(args) > 0 {
		return didYouMean(usagef("unexpected argument %q; -help lists the commands", first), "", first, x.commands)
	}

	names := strings.Fields(x.arguments)
	required := len(names) - strings.Count(x.arguments, "[")
	if len(args) < required {
		return usagef("%s: want %s after the flags", x.call, x.arguments)
	}
	if len(args) > len(names) && !strings.HasSuffix(x.arguments, "...") {
		return usagef("%s: unexpected argument %q", x.call, args[len(names)])
	}
	return nil
}

// didYouMean adds the name to err that a mistyped word resembles, if there is one.
func didYouMean(err error, prefix, word string, names []string) error {
	if name := mostSimilar(word, names); name != "" {
		return &usageError{fmt.Errorf("%w; did you mean %s%s?", err, prefix, name)}
	}
	return err
}

// convertUsageError converts an error of the library that parses the command line.
func (a *app) convertUsageError(_ context.Context, cmd *cli.Command, err error, _ bool) error {
	runsFlow := cmd == cmd.Root() || cmd.Name == "run" || cmd.Name == "plan" || cmd.Name == "forget"
	if runsFlow && len(a.Flows) > 1 && a.flow == nil { // the flags depend on the flow
		return a.needFlow()
	}
	a.called = cmd.FullName()
	for _, f := range cmd.Flags { // the error of the library repeats the value
		if g, ok := f.(*cli.GenericFlag); ok && g.Value.(*param).gotSecret {
			return usagef("invalid value … for flag -%s: %w", g.Name, secret.ErrNoReference)
		}
	}
	flag, unknown := strings.CutPrefix(err.Error(), "flag provided but not defined: -")
	if !unknown {
		return &usageError{err}
	}

	err = usagef("no such flag -%s", flag)
	if below := commandsWith(cmd, flag); len(below) > 0 {
		return usagef("%w here; put it after the command: %s", err, strings.Join(below, ", "))
	}
	var names []string
	for _, f := range cmd.Flags {
		names = append(names, f.Names()...)
	}
	return didYouMean(err, "-", flag, names)
}

// commandsWith returns the names of the commands directly below c that have the given flag.
func commandsWith(c *cli.Command, flag string) (names []string) {
	for _, sub := range c.Commands {
		if slices.ContainsFunc(sub.Flags, func(f cli.Flag) bool { return slices.Contains(f.Names(), flag) }) {
			names = append(names, sub.Name)
		}
	}
	return names
}

// describeCompletion describes the command that the library adds for the completion of command lines in shells.
func (a *app) describeCompletion(c *cli.Command) {
	c.Hidden, c.Description = false, ""
	c.Usage = "print a script that completes commands and flags in bash, zsh, fish or PowerShell"
	a.checkUsage(c, c.Name)
}
