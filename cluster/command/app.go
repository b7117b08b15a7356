package command

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/node"
	"github.com/flyball-stream/flyball/dataflow"
)

// Main is [Run] for a main function: it also handles the signals that the process gets while a flow runs.
func Main(o Options) int {
	o.signals = true
	return Run(context.Background(), o)
}

// Run executes the command line in o and returns the exit code. When ctx ends, a running flow stops with a final
// checkpoint. Errors are printed once, to o.Stderr.
func Run(ctx context.Context, o Options) int {
	o = o.withDefaults()
	a := &app{Options: o, out: newConsole(o.Stderr)}
	a.out.json = a.flagBeforeParsing("log-format") == "json" // before the first message
	if a.out.json && o.signals {
		logAsJSON()
	}
	a.Stderr, a.called = a.out, a.name()
	defer a.out.close()

	err := a.prepare()
	if err == nil {
		err = a.root().Run(ctx, o.Args)
	}
	return a.printError(err)
}

// An app executes one command line.
type app struct {
	Options
	*invocation
	out    *console // writes to the Stderr of Options; the field Stderr is this console, too
	called string   // the command whose flags and arguments are being read

	cluster       connection       // to the cluster that the flag -to names
	clusterFlags  []*param         // the fields of cluster
	custom        []*cli.Command   // from Options.Commands
	isDriven      bool             // by a Driver, which describes its runs itself
	shownPlanner  int              // see describePlanner
	shownWarnings []string         // see warnOnce
	mends         func(error) bool // as in Driver
	observes      func(stats.Job)  // the same

	// Flags of single commands.
	rootFlags      rootFlags
	planFlags      planFlags
	deleteFlags    deleteFlags
	dumpFlags      dumpFlags
	stopFlags      stopFlags
	savepointFlags savepointFlags
	tuneFlags      tuneFlags
	cancelFlags    cancelFlags
	drainFlags     drainFlags
	logFlags       logFlags
	historyFlags   historyFlags
	submitFlags    submitFlags
	scriptFlags    scriptFlags
	devFlags       devFlags
	confirmFlags   confirmFlags // of the commands that delete state
}

type rootFlags struct {
	Version bool `help:"print the version"`
}

type stopFlags struct {
	Drain bool `help:"end its input, fire open windows and timers, and finish"`
}

type savepointFlags struct {
	Label string `help:"label of the savepoint, shown in lists"`
}

type cancelFlags struct {
	Forget bool `help:"also delete its state"`
}

type submitFlags struct {
	Name      string `help:"name of the job; default the flow's"`
	FromState string `help:"take over this state directory, on the node asked, of a flow that ran outside a cluster"`
	Apply     bool   `help:"start or update the job only if needed; detaches unless -wait is set"`
	Detach    bool   `help:"return as soon as the job has opened its sources and sinks"`
	Wait      bool   `help:"fail unless the job reads all its input, and do not show its progress"`
}

// prepare chooses the flow and collects the flags, which depend on the flow.
func (a *app) prepare() error {
	if err := a.check(); err != nil {
		return err
	}
	f, err := a.chooseFlow()
	if err != nil {
		return err
	}

	a.clusterFlags = paramsIn(&a.cluster)
	if a.invocation, err = newInvocation(f, a.Env, a.takenNames()...); err != nil {
		return err
	}
	if err := fromEnv(a.clusterFlags, a.Env, a.takenNames()...); err != nil {
		return err
	}
	a.custom, err = a.customCommands(a.root().Commands)
	return err
}

// logger returns a logger with the level and the format that the flags set.
func (a *app) logger() *slog.Logger {
	return newLogger(a.Stderr, a.settings.LogLevel, a.settings.LogFormat)
}

// flagBeforeParsing returns the value of a flag before the command line is parsed, because the parser needs it. It
// looks for the flag on the command line and then in the environment.
func (a *app) flagBeforeParsing(name string) string {
	for i, arg := range a.Args {
		if arg == "--" {
			break
		}
		flag, value, hasValue := strings.Cut(arg, "=")
		if flag != "-"+name && flag != "--"+name {
			continue
		}
		if !hasValue && i+1 < len(a.Args) {
			value = a.Args[i+1]
		}
		return value
	}
	return a.Env(variable("FLYBALL_", name))
}

// chooseFlow returns the flow that the command line or the environment names. Without a name it returns the program's
// only flow, or nil if there are several or none.
func (a *app) chooseFlow() (*dataflow.Flow, error) {
	name := a.flagBeforeParsing("flow")
	if name == "" {
		if len(a.Flows) == 1 {
			return a.Flows[0], nil
		}
		return nil, nil
	}
	if f := a.findFlow(name); f != nil {
		return f, nil
	}
	return nil, usagef("-flow %s: no such flow; %s", name, a.flowNames())
}

// findFlow returns the flow with the given name, or nil.
func (a *app) findFlow(name string) *dataflow.Flow {
	for _, f := range a.Flows {
		if f.Name() == name {
			return f
		}
	}
	return nil
}

// flowNames lists the program's flows for an error message.
func (a *app) flowNames() string {
	if len(a.Flows) == 0 {
		return "this program has no flows: pass some to cluster.Main"
	}
	names := make([]string, len(a.Flows))
	for i, f := range a.Flows {
		names[i] = f.Name()
	}
	return "its flows are " + strings.Join(names, ", ")
}

// needFlow returns an error if no flow has been chosen.
func (a *app) needFlow() error {
	if a.flow != nil {
		return nil
	}
	return usagef("choose a flow with -flow NAME; %s", a.flowNames())
}

// root returns the program's command, which runs the flow, with all other commands below it.
func (a *app) root() *cli.Command {
	usage, runFlags := "stateful stream processing; "+a.flowNames(), a.runFlags()
	switch {
	case a.flow != nil:
		usage = fmt.Sprintf("the flow %s, %v", a.flow.Name(), a.flow.Guarantee())
	case len(a.Flows) == 0:
		usage, runFlags = "work with state directories, clusters and running programs", hideFlags(runFlags)
	}
	askFlags := slices.DeleteFunc(slices.Clone(a.clusterFlags), func(p *param) bool { return p == a.tokenFlag() })
	c := &cli.Command{
		Name: a.name(), Usage: usage,
		Flags: slices.Concat(
			runFlags, a.yieldingFlags(paramsIn(&a.rootFlags), ""), hideFlags(a.yieldingFlags(askFlags, "")),
		),
		Commands: a.withoutTaken(a.commands()),
		Action: func(ctx context.Context, cmd *cli.Command) error {
			if a.rootFlags.Version {
				return a.version(ctx, cmd)
			}
			if a.language != nil {
				return usagef("want a command, such as: %s run SCRIPT", a.name())
			}
			return a.run(ctx, cmd)
		},
		EnableShellCompletion: true, ConfigureShellCompletionCommand: a.describeCompletion,
		HideVersion: true,
		Writer:      a.Stdout, ErrWriter: a.Stderr,
		// Without a handler the library prints the error and exits.
		ExitErrHandler: func(context.Context, *cli.Command, error) {},
	}

	for _, sub := range c.Commands {
		needsFlow := slices.Contains([]string{"run", "plan", "forget", "dev", "node", "submit"}, sub.Name)
		sub.Hidden = needsFlow && len(a.Flows) == 0
	}
	if a.language != nil {
		a.takeScripts(c)
	}
	a.checkUsage(c, "")
	a.setHelp(c)
	return c
}

// runFlags returns the flags of the command run.
func (a *app) runFlags() []cli.Flag {
	return append(a.invocation.flags(), a.yieldingFlags([]*param{a.tokenFlag()}, general)...)
}

// commands returns the commands below root, in the order of the help text.
func (a *app) commands() []*cli.Command {
	return append([]*cli.Command{
		{Name: "run", Usage: "run the flow (default command)", Flags: a.runFlags(), Action: a.run},
		a.planCommand(),
		a.checkpointsCommand(),
		a.forgetCommand(),
		withFlags(a.jobCommand("stop", "stop a job, or the program at -http, with a final checkpoint",
			a.stopJob), &a.stopFlags),
		a.jobCommand("why", "show what limits a job, or the program at -http", a.explainJob),
		a.topCommand(),
		withFlags(a.jobCommand("savepoint", "take a checkpoint of a job, or of the program at -http, that is "+
			"kept until it is deleted", a.savepoint), &a.savepointFlags),
		a.tapCommand(),
		a.stateCommand(),
		a.rereadCommand(),
		a.rescaleCommand(),
		a.balanceCommand(),
		a.tuneCommand(),
		a.tiersCommand(),
		a.historyCommand(),
		a.consoleCommand(),
		a.simulateCommand(),
		a.devCommand(),
		a.nodeCommand(),
		a.submitCommand(),
		{Name: "version", Usage: "print the version", Action: a.version},
	}, slices.Concat(a.clusterCommands(), a.custom)...)
}

// flags returns flags that several commands share, by name.
func (a *app) flags(names ...string) []cli.Flag {
	return flags(selectParams(slices.Concat(a.settingFlags, a.clusterFlags), names...), "")
}

// withFlags adds flags to a command. Each of own points to a struct whose fields are flags.
func withFlags(c *cli.Command, own ...any) *cli.Command {
	for _, ptr := range own {
		c.Flags = append(c.Flags, flags(paramsIn(ptr), "")...)
	}
	return c
}

// hideFlags hides flags from help texts.
func hideFlags(list []cli.Flag) []cli.Flag {
	for _, f := range list {
		f.(*cli.GenericFlag).Hidden = true
	}
	return list
}

// name returns the name by which the program was called.
func (a *app) name() string { return filepath.Base(a.Args[0]) }

// version prints the versions of the program, of Flyball and of Go.
func (a *app) version(context.Context, *cli.Command) error {
	_, err := fmt.Fprintln(a.Stdout, node.Release())
	return err
}
