package command

import (
	"context"

	"github.com/urfave/cli/v3"

	nodev1alpha "github.com/flyball-stream/flyball/proto/node/v1alpha"
)

// rereadCommand returns the command that lets the sources of a job read tables again.
func (a *app) rereadCommand() *cli.Command {
	c := a.askCommand("reread [JOB] TABLE...", "let a job, or the program at -http, read tables again", nil, "http")
	c.Category = ""
	c.Description = "Rows that are gone are deleted. A TABLE may be all. With -http there is no JOB.\n" +
		"The command returns when a checkpoint has the request, and does not wait for the rows."
	c.Action = func(ctx context.Context, cmd *cli.Command) error {
		job, tables := "", cmd.Args().Slice()
		if a.settings.HTTP == "" && len(tables) > 1 {
			job, tables = tables[0], tables[1:]
		}
		return a.withCall(a.reread(ctx, job, tables))
	}
	return c
}

func (a *app) reread(ctx context.Context, job string, tables []string) error {
	c, err := a.connectionTo(job)
	if err != nil {
		return err
	}
	done := a.showRemoteProgress(ctx, c, "waiting for a checkpoint", moveProgress(job))
	r, err := ask(ctx, c, api.RereadTables, &nodev1alpha.RereadTablesRequest{Name: job, Tables: tables})
	done()
	return a.print("reread", r, err)
}
