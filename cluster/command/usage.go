package command

import (
	"context"
	_ "embed" // examples.txt
	"fmt"
	"path/filepath"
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
			cmd.Action = help{a, cmd.Root()}.show
			return nil
		}
		a.called = cmd.FullName()
		if first := cmd.Args().First(); call == "" && a.language != nil && filepath.Ext(first) == "."+a.language.Name {
			return usagef("want a command, such as: %s run %s", a.name(), first)
		}
		return x.check(cmd.Args().Slice())
	}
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
		return didYouMean(usagef("unexpected argument %q; \"help commands\" lists the commands", first), "", first,
			x.commands)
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

// mostSimilar returns the name that a mistyped word most resembles, or "" if none is similar enough.
func mostSimilar(word string, names []string) (best string) {
	least := max(1, len(word)/3) + 1 // allows a typing error for every three letters, and at least one
	for _, name := range names {
		if d := distance(word, name); d < least && d < len(name) {
			best, least = name, d
		}
	}
	return best
}

// distance returns how many letters must be inserted, removed, replaced or swapped with their neighbour to turn a into
// b: the optimal string alignment distance.
func distance(a, b string) int {
	// Row i of the table has the distances from a[:i] to each b[:j]. The last two rows suffice.
	var beforeLast []int
	last := make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := range len(a) {
		row := make([]int, len(b)+1)
		row[0] = i + 1
		for j := range len(b) {
			replaced := last[j]
			if a[i] != b[j] {
				replaced++
			}
			row[j+1] = min(last[j+1]+1, row[j]+1, replaced)
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				row[j+1] = min(row[j+1], beforeLast[j-1]+1)
			}
		}
		beforeLast, last = last, row
	}
	return last[len(b)]
}

// examples has a paragraph for each command: the command, a colon, and command lines with their purpose. PROG stands
// for the program and FLOW for its flow.
//
//go:embed examples.txt
var examples string

// examplesOf returns the examples of a command for its help text, or "" if there are none. Call has the names of the
// command and of those above it, without the program's name; it is "" for the program itself.
func (a *app) examplesOf(call string) string {
	if command, flow, ok := strings.Cut(call, " "); ok && command == "submit" && a.findFlow(flow) != nil {
		call = "submit FLOW"
	}
	if call == "" && len(a.Flows) == 0 {
		call = "without a flow"
	} else if call == "" && a.language != nil {
		call = withScripts
	}
	heading := strings.TrimSpace("PROG " + call)

	for paragraph := range strings.SplitSeq(examples, "\n\n") {
		first, lines, _ := strings.Cut(strings.TrimSpace(paragraph), "\n")
		if strings.TrimSuffix(first, ":") == heading {
			if a.language != nil {
				lines = a.scriptExamples(call, lines)
			}
			return "\n\nExamples:\n" + strings.NewReplacer("PROG", a.name(), "FLOW", a.exampleFlow()).Replace(lines)
		}
	}
	return ""
}

// exampleFlow returns the name of the flow for the examples.
func (a *app) exampleFlow() string {
	switch {
	case a.flow != nil:
		return a.flow.Name()
	case len(a.Flows) > 0:
		return a.Flows[0].Name()
	}
	return "FLOW"
}
