package command

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v3"
)

// A topic is a heading of a help text with the names of its flags or commands.
type topic struct{ heading, names string }

// general is the heading of the flags of run that no topic has. Help texts replace it by the topics.
const general = "Other"

var flagTopics = []topic{
	{"Running", "state http parallelism interval flow"},
	{"Checkpoints", "job retain timeout from from-label allow-repeats allow-gaps drop-state reread " +
		"lower-watermarks copies-url copies-lag"},
	{"Failures", "restart-attempts restart-backoff stop-timeout standby"},
	{"Goals", "latency recovery memory disk spill-dir"},
	{"Speed", "governor balance credits credit-bytes linger batch batch-checkpoint"},
	{"Tuner", "tune tune-also tune-processors tune-max-parallelism"},
	{"Access to -http", "token view-token read-token inspect read-only allow-host"},
	{"Messages", "log-level log-format quiet verbose picture"},
}

var commandTopics = []topic{
	{"Run", "run plan stop"},
	{"Watch", "why top tap state history console"},
	{"Checkpoints", "savepoint checkpoints reread forget"},
	{"Speed", "rescale balance tune tiers simulate"},
	{clusterHeading, "dev node submit jobs job logs cancel nodes drain"},
	{"Program", "version completion"},
}

// firstCommands has the commands of the first screen, with descriptions that fit it. It shows the first six that the
// program has.
var firstCommands = [][2]string{
	{"plan", "show how the flow would run, and what a start would do"},
	{"why", "show what limits a running flow"},
	{"tap", "show the records that pass a step"},
	{"state", "show what a step holds for a key"},
	{"stop", "stop a running flow with a final checkpoint"},
	{"submit", "run the flow on a cluster"},
	{"checkpoints", "list, show, keep or delete checkpoints"},
	{"jobs", "list the jobs of a cluster"},
}

// notes ends the help text of all flags.
const notes = `
Flags may have one dash or two, and each may be set by an environment variable
instead: -log-level by FLYBALL_LOG_LEVEL.` + takenNote + `-to, -o, -ca, -cert, -key and -token may stand before a
command.

SIGINT, SIGTERM and SIGHUP stop the flow with a final checkpoint; a second signal,
half a second later or more, aborts it at once.

Exit codes: 0 if the flow ended or stopped, 1 if it failed, 2 if the command line
is wrong, and 130 if it was aborted or its final checkpoint took longer than
-stop-timeout. After 130 the next run resumes from the last commit.
`

const takenNote = " A flag whose name the flow has taken is\nreached as -flyball.NAME. "

// A help writes the help texts of a program. The library calls its methods from templates.
type help struct {
	a    *app
	root *cli.Command
}

// setHelp replaces the library's help texts of a program, and of its commands that have the flags of run.
func (a *app) setHelp(root *cli.Command) {
	h := map[string]any{"help": help{a, root}}
	root.Metadata, root.CustomRootCommandHelpTemplate = h, "{{.Metadata.help.FirstScreen}}"
	_ = root.Walk(func(c *cli.Command) error { // it returns no error
		isGeneral := func(f cli.Flag) bool { return headingOf(f) == general }
		if c != root && slices.ContainsFunc(c.VisibleFlags(), isGeneral) {
			c.Metadata, c.CustomHelpTemplate = h, strings.Replace(cli.CommandHelpTemplate,
				`{{template "visibleFlagCategoryTemplate" .}}`, "{{.Metadata.help.Flags .}}", 1)
		}
		return nil
	})
}

// FirstScreen returns the text of -help, with tabs between its columns.
func (h help) FirstScreen() string {
	var b strings.Builder
	name, run := h.root.Name, ""
	if h.a.language != nil {
		run = " run SCRIPT"
	}
	fmt.Fprintf(&b, "%s: %s\n\nUsage: %[1]s%[3]s [flags], or %[1]s COMMAND [flags]\n", name, h.root.Usage, run)

	shown := slices.DeleteFunc(h.root.VisibleFlags(), func(f cli.Flag) bool { return !isOfFlow(f) })
	first := strings.Fields(flagTopics[0].names)
	if len(h.a.Flows) < 2 {
		first = slices.DeleteFunc(first, func(name string) bool { return name == "flow" })
	}
	lines := briefFlags(shown)
	for _, f := range pick(h.root.VisibleFlags(), first, nameOfFlag) {
		lines = append(lines, f.String())
	}
	if len(lines) > 0 {
		fmt.Fprintf(&b, "\nFlags:\n   %s\n", strings.Join(lines, "\n   "))
	}

	b.WriteString("\nCommands:\n")
	if h.a.language != nil {
		for _, d := range h.a.language.Drivers {
			fmt.Fprintf(&b, "   %s\t%s\n", d.Name, d.Usage)
		}
	}
	for _, c := range h.a.custom {
		fmt.Fprintf(&b, "   %s\t%s\n", c.Name, c.Usage)
	}
	n := 0
	for _, first := range firstCommands {
		if c := h.root.Command(first[0]); n < 6 && c != nil && !c.Hidden && !slices.Contains(h.a.custom, c) {
			fmt.Fprintf(&b, "   %s\t%s\n", first[0], h.reword(first[1]))
			n++
		}
	}
	fmt.Fprintf(&b, "\nMore: %s help flags | help commands | help COMMAND\n", name)
	return b.String()
}

// reword returns a text in the words of the program's users.
func (h help) reword(text string) string {
	if h.a.language == nil {
		return text
	}
	return forScripts.Replace(strings.Replace(text, takenNote, "\n", 1))
}

// mostOfStruct is the most flags that the first screen shows for one struct within the parameters.
const mostOfStruct = 5

// briefFlags returns a line for each flag of a flow. Of a large struct, such as a connector's, it has only the first.
func briefFlags(all []cli.Flag) (lines []string) {
	structOf := func(f cli.Flag) string {
		path := f.(*cli.GenericFlag).Value.(*param).field
		return path[:max(0, strings.IndexByte(path, '.'))]
	}
	for n := 0; len(all) > 0; all = all[n:] {
		for n = 1; n < len(all) && structOf(all[0]) != "" && structOf(all[n]) == structOf(all[0]); {
			n++
		}
		lines = append(lines, all[0].String())
		if n > mostOfStruct {
			lines = append(lines, fmt.Sprintf("  ...\tand %d more, up to -%s; see help flags", n-1, all[n-1].Names()[0]))
			continue
		}
		for _, f := range all[1:n] {
			lines = append(lines, f.String())
		}
	}
	return lines
}

// Flags returns the flags of a command in groups, the flow's first. Each line begins with its line feed.
func (help) Flags(c *cli.Command) string {
	var b strings.Builder
	write := func(heading string, flags []cli.Flag) {
		if len(flags) > 0 {
			fmt.Fprintf(&b, "\n\n   %s:", heading)
		}
		for _, f := range flags {
			fmt.Fprintf(&b, "\n   %v", f)
		}
	}
	groups, headings := map[string][]cli.Flag{}, []string(nil)
	for _, f := range c.VisibleFlags() {
		heading := headingOf(f)
		if groups[heading] == nil && heading != general && heading != "" {
			headings = append(headings, heading)
		}
		groups[heading] = append(groups[heading], f)
	}
	for _, heading := range headings {
		write(heading, groups[heading])
	}
	rest := groups[general]
	for _, t := range flagTopics {
		some := pick(rest, strings.Fields(t.names), nameOfFlag)
		rest = slices.DeleteFunc(rest, func(f cli.Flag) bool { return slices.Contains(some, f) })
		write(t.heading, some)
	}
	write(general, append(rest, groups[""]...))
	return strings.TrimPrefix(b.String(), "\n")
}

// commands returns all commands in groups.
func (h help) commands() string {
	var b strings.Builder
	write := func(heading string, commands []*cli.Command) {
		if len(commands) > 0 {
			fmt.Fprintf(&b, "\n\n   %s:", heading)
		}
		for _, c := range commands {
			fmt.Fprintf(&b, "\n   %s\t%s", c.Name, c.Usage)
		}
	}
	write("Of this program", h.a.custom)
	rest := slices.DeleteFunc(h.root.VisibleCommands(), func(c *cli.Command) bool {
		return c.Name == "help" || slices.Contains(h.a.custom, c)
	})
	for _, t := range commandTopics {
		some := pick(rest, strings.Fields(t.names), func(c *cli.Command) string { return c.Name })
		rest = slices.DeleteFunc(rest, func(c *cli.Command) bool { return slices.Contains(some, c) })
		write(t.heading, some)
	}
	write(general, rest)
	return "COMMANDS:" + strings.TrimPrefix(b.String(), "\n") + "\n\n" + h.root.Description + "\n"
}

// show executes the command help. Its arguments are a topic, or name a command, which may be below another one.
func (h help) show(ctx context.Context, cmd *cli.Command) error {
	topics := map[string]func() string{
		"commands": h.commands, "flags": func() string { return "OPTIONS:" + h.Flags(h.root) + "\n" + h.reword(notes) },
	}
	if text := topics[cmd.Args().First()]; text != nil && h.root.Command(cmd.Args().First()) == nil {
		w := tabwriter.NewWriter(h.a.Stdout, 1, 8, 2, ' ', 0)
		fmt.Fprint(w, text())
		return w.Flush()
	}

	var parent *cli.Command
	c := h.root
	for _, name := range cmd.Args().Slice() {
		if c.Command(name) == nil {
			names := []string{"commands", "flags"}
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

// pick returns the items with some names, in the order of the names.
func pick[T any](all []T, names []string, nameOf func(T) string) (some []T) {
	for _, name := range names {
		if i := slices.IndexFunc(all, func(x T) bool { return nameOf(x) == name }); i >= 0 {
			some = append(some, all[i])
		}
	}
	return some
}

// nameOfFlag returns the name of a flag of Flyball without the reserved prefix, and "" for a flow's parameter.
func nameOfFlag(f cli.Flag) string {
	if isOfFlow(f) {
		return ""
	}
	return strings.TrimPrefix(f.Names()[0], reserved)
}

func isOfFlow(f cli.Flag) bool {
	g, ok := f.(*cli.GenericFlag)
	return ok && g.Value.(*param).ofFlow
}

func headingOf(f cli.Flag) string {
	if g, ok := f.(*cli.GenericFlag); ok {
		return g.Category
	}
	return ""
}
