package command

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/runner"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

type drainFlags struct {
	Undo bool `help:"let jobs use the node again"`
}

// goesOn is part of the help text of the commands that move work.
const goesOn = "The command returns when the change is complete. The change goes on if the command is interrupted."

// rescaleCommand returns the command that changes the parallelism of a job.
func (a *app) rescaleCommand() *cli.Command {
	c := a.askCommand("rescale [JOB] N", "change the parallelism of a job, or of the program at -http, while it runs",
		nil, "http")
	c.Category = ""
	c.Description = "N is the number of subtasks of each step that does not set its own.\n" + goesOn
	c.Action = func(ctx context.Context, cmd *cli.Command) error {
		job, n := "", cmd.Args().First()
		if cmd.NArg() == 2 {
			job, n = n, cmd.Args().Get(1)
		}
		return a.withCall(a.rescale(ctx, job, n))
	}
	return c
}

// balanceCommand returns the command that evens out the load of a job's tasks.
func (a *app) balanceCommand() *cli.Command {
	c := a.jobCommand("balance",
		"move key groups away from the busiest tasks of a job, or of the program at -http", a.balance)
	c.Description = "Nothing moves if the tasks are balanced, or if a move would cost more than it gains.\n" + goesOn
	return c
}

// drainCommand returns the command that frees a node. The input of a job is drained by the command stop.
func (a *app) drainCommand() *cli.Command {
	c := a.askCommand("drain NODE", "move the tasks, replicas and vote of a node to others while jobs run", a.drain)
	c.Description = "The node stays idle until it is started again or the drain is undone.\n" + goesOn
	return withFlags(c, &a.drainFlags)
}

func (a *app) rescale(ctx context.Context, job, n string) error {
	parallelism, err := strconv.ParseUint(n, 10, 31)
	if err != nil || parallelism == 0 {
		return usagef("parallelism %q: want a number of 1 or more, as the last argument", n)
	}
	c, err := a.connectionTo(job)
	if err != nil {
		return err
	}

	done := a.showRemoteProgress(ctx, c, "rescaling", moveProgress(job))
	r, err := ask(ctx, c, api.RescaleJob, &nodev1.RescaleJobRequest{Name: job, Parallelism: uint32(parallelism)})
	done()
	if err != nil || a.cluster.Output == "json" {
		return a.print("", r, err)
	}
	return a.writeText(a.Stdout, "rescaled", map[string]any{"Answer": r, "Parallelism": parallelism})
}

func (a *app) balance(ctx context.Context, c *connection, job string) error {

	done := a.showRemoteProgress(ctx, c, "balancing", moveProgress(job))
	r, err := ask(ctx, c, api.BalanceJob, &nodev1.BalanceJobRequest{Name: job})
	done()
	return a.print("balanced", r, err)
}

func (a *app) drain(ctx context.Context, node string) error {
	undo := a.drainFlags.Undo
	done := a.showRemoteProgress(ctx, &a.cluster, "waiting for node "+node, drainProgress(node))
	r, err := ask(ctx, &a.cluster, api.DrainNode, &nodev1.DrainNodeRequest{Name: node, Undo: undo})
	done()
	if err != nil || a.cluster.Output == "json" {
		return a.print("", r, err)
	}

	a.warn(r.Warnings...)
	return a.writeText(a.Stdout, "drained", map[string]any{"Answer": r, "Node": node, "Undo": undo})
}

// A progressQuery asks how much of a change is left. It returns "" if that is unknown.
type progressQuery func(ctx context.Context, c *connection) string

func moveProgress(job string) progressQuery {
	return func(ctx context.Context, c *connection) string {
		r, _ := ask(ctx, c, api.GetJob, &nodev1.GetJobRequest{Name: job})
		return report.Moving(int(r.GetJob().GetMoving()))
	}
}

func drainProgress(node string) progressQuery {
	return func(ctx context.Context, c *connection) string {
		r, _ := ask(ctx, c, api.ListNodes, &nodev1.ListNodesRequest{})
		if i := slices.IndexFunc(r.GetNodes(), func(n *nodev1.Node) bool { return n.Name == node }); i >= 0 {
			return firstLine(r.Nodes[i].DrainProgress)
		}
		return ""
	}
}

// queryPeriod is the time between two questions about the progress of a change.
const queryPeriod = 500 * time.Millisecond

// showRemoteProgress is like [app.showProgress] for work of other processes, whose progress it queries.
func (a *app) showRemoteProgress(ctx context.Context, c *connection, activity string, q progressQuery) (done func()) {
	if a.out.width() == 0 {
		return func() {}
	}

	own := *c // the command uses c at the same time
	own.urls = slices.Clone(c.urls)
	ctx, cancel := context.WithCancel(ctx)
	began := a.now()
	stop := runner.Every(queryPeriod, func() {
		parts := []string{activity, report.Duration(a.now().Sub(began).Round(time.Second)), q(ctx, &own)}
		a.out.show(report.Line(parts, a.out.width()-1))
	})
	return func() {
		cancel()
		stop()
		a.out.show("")
	}
}
