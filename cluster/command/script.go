package command

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/cluster/internal/script"
	"github.com/flyball-stream/flyball/dataflow"
)

// A Language describes the scripts that a program runs in place of flows in Go.
type Language struct {
	// Name is the name of the one flow that runs all scripts, and the extension of their files.
	Name string
	// Usage describes the program in one line.
	Usage string
	// Read returns the text of a file, in UTF-8.
	Read func(path string) (string, error)
	// NeedsExpansion, if not nil, reports whether a script imports declarations. Expand then returns a text that has
	// them, which Build gets in its place. That text is stored with the job, so a restart does not call Expand.
	NeedsExpansion func(file, text string) bool
	Expand         func(ctx context.Context, file, text string) (string, error)
	// WithQuery, if not nil, returns a script with the query of the flag -c in place of its outputs. The text is empty
	// if the query stands alone.
	WithQuery func(file, text, query string) (string, error)
	// Build adds the steps of a script.
	Build func(g *dataflow.Graph, file, text string)
	// Drivers are further commands.
	Drivers []Driver
}

// WithLanguage returns options whose commands run, plan, forget and submit take a script as their argument.
func WithLanguage(o Options, l Language) Options {
	o.language = &l
	o.Flows = []*dataflow.Flow{dataflow.Define(l.Name, dataflow.ExactlyOnce, func(g *dataflow.Graph, p scriptParams) {
		l.Build(g, p.File, p.expanded())
	})}
	return o
}

// scriptParams are the parameters of the flow of a language; see package script.
type scriptParams struct {
	File      string `flag:"flyball.script-file" help:"-"`
	Text      string `flag:"flyball.script" help:"-"`
	Expansion string `flag:"flyball.script-expansion" help:"-"` // a record; see expansion.go
	Planner   int    `flag:"flyball.script-planner" help:"-"`   // see planner.go
}

// expanded returns the text that the flow is built from.
func (p scriptParams) expanded() string { return cmp.Or(expansionIn(p.Expansion), p.Text) }

// scriptFlags are the flags of the commands that take a script.
type scriptFlags struct {
	Query    string `flag:"c" help:"query to print, alone or on the tables and views of the script"`
	Reimport bool   `help:"read the catalog and the files again, although the script is unchanged"`
	Expand   bool   `help:"print the script with the declarations that it imports, and no plan"`
}

// scriptFlagsOf returns the script flags of a command.
func (a *app) scriptFlagsOf(command string) []*param {
	var names []string
	if a.language.WithQuery != nil && (command == "run" || command == "plan") {
		names = append(names, "c")
	}
	if a.language.NeedsExpansion != nil && command != "forget" {
		names = append(names, "reimport")
	}
	if a.language.NeedsExpansion != nil && command == "plan" {
		names = append(names, "expand")
	}
	return selectParams(paramsIn(&a.scriptFlags), names...)
}

func isScript(params any) bool {
	_, ok := params.(*scriptParams)
	return ok
}

// setScriptDefaults shortens the interval, because scripts publish files and objects only at checkpoints.
func (i *invocation) setScriptDefaults() {
	i.settings.Interval = time.Second
	interval := i.find("interval")
	interval.text = interval.String()
	interval.help = "time between checkpoints; any value without -latency ends commits in between"
	i.find("parallelism").help = "subtasks of each step"
	i.find("flow").help = hidden
	for _, p := range i.settingFlags {
		p.help = forScripts.Replace(p.help)
	}
}

// forScripts rewords help texts.
var forScripts = strings.NewReplacer("the flow", "the script", "a flow", "a script", "running flow", "running script",
	"changed flow", "changed script")

// takeScripts changes the commands of a program with a language.
func (a *app) takeScripts(root *cli.Command) {
	root.Usage, root.Command("run").Usage = a.language.Usage, "run a script"
	for _, name := range []string{"run", "plan", "forget"} {
		c := root.Command(name)
		c.Action = a.expanding(c.Action)
		a.takeScript(c, a.invocation)
	}
	for _, d := range a.language.Drivers {
		root.Commands = slices.Insert(root.Commands, 1, a.driverCommand(d))
	}
	_ = root.Walk(func(c *cli.Command) error { // it returns no error
		c.Usage = forScripts.Replace(c.Usage)
		return nil
	})
}

// takeScript lets a command read its argument into the parameters of an invocation before it acts.
func (a *app) takeScript(c *cli.Command, i *invocation) {
	act, own := c.Action, a.scriptFlagsOf(c.Name)
	query := selectParams(own, "c")
	c.ArgsUsage, c.Flags = "SCRIPT", append(c.Flags, flags(own, "Script")...)
	if len(query) > 0 {
		c.ArgsUsage = "[SCRIPT]"
	}
	c.Action = func(ctx context.Context, cmd *cli.Command) error {
		file, text, err := a.readScript(cmd, len(query) > 0 && query[0].set)
		if err != nil {
			return err
		}
		if err := i.setArguments([]string{script.FileFlag + "=" + file, script.TextFlag + "=" + text}); err != nil {
			return err
		}
		return act(ctx, cmd)
	}
}

// readScript returns the script that a command line names.
func (a *app) readScript(cmd *cli.Command, hasQuery bool) (file, text string, err error) {
	switch path := cmd.Args().First(); {
	case hasQuery && strings.TrimSpace(a.scriptFlags.Query) == "":
		err = usagef("-c: want a query")
	case cmd.Args().Present():
		file = strings.ToValidUTF8(filepath.Clean(path), "\ufffd")
		text, err = a.language.Read(path)
	case hasQuery:
		file = queryFile
	default:
		err = usagef("%s: want SCRIPT after the flags, or -c QUERY", cmd.Name)
	}
	if err != nil || !hasQuery {
		return file, text, err
	}
	text, err = a.language.WithQuery(file, text, a.scriptFlags.Query)
	return file, text, cmp.Or(a.isolateQuery(), err)
}

// expanding returns an action that expands the script before it acts.
func (a *app) expanding(act cli.ActionFunc) cli.ActionFunc {
	return func(ctx context.Context, cmd *cli.Command) error {
		if err := a.expand(ctx, a.invocation, a.recordsOfState); err != nil {
			return err
		}
		if !a.scriptFlags.Expand {
			return act(ctx, cmd)
		}
		_, err := fmt.Fprintln(a.Stdout, strings.TrimRight(a.params.(*scriptParams).expanded(), "\n"))
		return err
	}
}

// submitScriptCommand returns the command submit of a program with a language. How has its own flags.
func (a *app) submitScriptCommand(how []*param) *cli.Command {
	i, err := newInvocation(a.flow, hideNodeVariables(a.Env), a.takenNames()...)
	selectParams(how, "name")[0].help = "name of the job; default that of the file, without its extension"
	c := &cli.Command{
		Name: "submit", Usage: "run a script on a cluster, and follow it", Category: clusterHeading,
		Flags: slices.Concat(i.flags(runOnlyFlags...), i.yieldingFlags(how, "Cluster")),
		Action: func(ctx context.Context, cmd *cli.Command) error {
			if err != nil {
				return err
			}
			path := cmd.Args().First()
			if a.submitFlags.Name = cmp.Or(a.submitFlags.Name, jobNameOf(path)); a.submitFlags.Name == "" {
				return usagef("submit %s: name the job with -name", path)
			}
			if err := a.expand(ctx, i, a.recordsOfJob); err != nil {
				return err
			}
			return a.submit(ctx, i)
		},
	}
	a.takeScript(c, i)
	return c
}

// jobNameOf returns the name of a file without its extension, or "" if it has none: all scripts that come through a
// pipe such as /dev/stdin would share their state.
func jobNameOf(path string) string {
	if filepath.Ext(path) == "" {
		return ""
	}
	return strings.TrimSuffix(filepath.Base(path), filepath.Ext(path))
}

// scriptExamples rewrites the examples of a command for a program with a language.
func (a *app) scriptExamples(call, lines string) string {
	const job = "orders"
	file := job + "." + a.language.Name
	switch call {
	case "run", "plan", "forget":
		lines = strings.ReplaceAll(lines, "PROG "+call, "PROG "+call+" "+file)
	case "submit", withScripts:
		lines = strings.ReplaceAll(lines, "FLOW", file)
	}
	return forScripts.Replace(strings.ReplaceAll(lines, "FLOW", job))
}

// withScripts is the heading of the program's own examples.
const withScripts = "with scripts"

// listing returns a text with the numbers of its lines, and without characters that would control a terminal.
func listing(text string) string {
	var b strings.Builder
	for n, line := range strings.Split(strings.TrimRight(text, "\n"), "\n") {
		fmt.Fprintf(&b, "%4d  %s\n", n+1, strings.Map(func(r rune) rune {
			if !unicode.IsGraphic(r) {
				return unicode.ReplacementChar
			}
			return r
		}, strings.ReplaceAll(line, "\t", "    ")))
	}
	return b.String()
}
