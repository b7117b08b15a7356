package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"connectrpc.com/connect"
	"github.com/urfave/cli/v3"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	nodev1alpha "github.com/flyball-stream/flyball/proto/node/v1alpha"
)

// acceptJob lets a command on a state directory also take a job of a cluster, as an argument before the checkpoint.
// It then calls forJob in place of the command's action, with the number of the checkpoint if the command takes one.
func (a *app) acceptJob(c *cli.Command, forJob func(ctx context.Context, job string, id uint64) error) *cli.Command {
	forDirectory, takesID := c.Action, c.ArgsUsage != ""
	c.ArgsUsage = strings.TrimSpace("[JOB] " + c.ArgsUsage)
	c.Flags = append(c.Flags, flags(a.clusterFlags, "Cluster")...)
	c.Action = func(ctx context.Context, cmd *cli.Command) error {
		job, rest := cmd.Args().First(), cmd.Args().Tail()
		if takesID && len(rest) == 0 || job == "" { // a single argument of a command that takes an ID is the ID
			return forDirectory(ctx, cmd)
		}
		if state := selectParams(a.settingFlags, "state")[0]; state.set {
			return usagef("-state %s: jobs of a cluster have no such directory; leave out -state or the job %s",
				state, job)
		}
		var id uint64
		if takesID {
			var err error
			if id, err = checkpointID(rest[0]); err != nil {
				return err
			}
		}
		return a.withCall(forJob(ctx, job, id))
	}
	return c
}

// checkpointID parses the number of a checkpoint.
func checkpointID(text string) (uint64, error) {
	id, err := strconv.ParseUint(text, 10, 64)
	if err != nil || id == 0 {
		return 0, usagef("checkpoint %q: want a number from the first column of checkpoints list", text)
	}
	return id, nil
}

// jobCheckpoints returns the checkpoints from which a job can resume, the oldest first.
func (a *app) jobCheckpoints(ctx context.Context, job string) (*nodev1.ListCheckpointsResponse, error) {
	r, err := ask(ctx, &a.cluster, api.ListCheckpoints, &nodev1.ListCheckpointsRequest{Name: job})
	slices.Reverse(r.GetCheckpoints())
	a.warn(r.GetWarnings()...)
	return r, err
}

// listJobCheckpoints lists the checkpoints of a job.
func (a *app) listJobCheckpoints(ctx context.Context, job string, _ uint64) error {
	r, err := a.jobCheckpoints(ctx, job)
	return a.print("job checkpoints", r, err)
}

// showJobCheckpoint shows one checkpoint of a job.
func (a *app) showJobCheckpoint(ctx context.Context, job string, id uint64) error {
	r, err := a.jobCheckpoints(ctx, job)
	if err != nil {
		return err
	}
	for _, c := range r.Checkpoints {
		if c.Id == id {
			return a.print("job checkpoint", c, nil)
		}
	}
	return fmt.Errorf("job %s has no checkpoint %d; %q lists them", job, id, a.name()+" checkpoints list "+job)
}

// deleteJobCheckpoint deletes a savepoint of a job, after the user has confirmed that.
func (a *app) deleteJobCheckpoint(ctx context.Context, job string, id uint64) error {
	if a.deleteFlags.Force {
		return errors.New("-force is for checkpoints in -state DIR; of a job only savepoints can be deleted")
	}
	if err := a.confirm(fmt.Sprintf("Delete savepoint %d of job %s with all its replicas?", id, job)); err != nil {
		return err
	}
	q := &nodev1.DeleteCheckpointRequest{Name: job, Checkpoint: id}
	if _, err := ask(ctx, &a.cluster, api.DeleteCheckpoint, q); err != nil {
		return err
	}
	_, err := fmt.Fprintf(a.Stdout, "checkpoint %d is deleted\n", id)
	return err
}

// acceptJobToExport is acceptJob for the command export, which has a file as a further argument.
func (a *app) acceptJobToExport(c *cli.Command) *cli.Command {
	forDirectory, path := c.Action, ""
	forJob := a.acceptJob(c, func(ctx context.Context, job string, id uint64) error {
		done, err := a.saveArchive(id, path, func(to io.Writer) error { return a.download(ctx, job, id, to) })
		if err != nil {
			return err
		}
		return a.printOutcome(id, done)
	}).Action
	c.Action = func(ctx context.Context, cmd *cli.Command) error {
		if path = cmd.Args().Get(2); path == "" {
			return forDirectory(ctx, cmd)
		}
		return forJob(ctx, cmd)
	}
	return c
}

// download writes the archive of a job's checkpoint. Once a node has sent a part, no other one is asked.
func (a *app) download(ctx context.Context, job string, id uint64, to io.Writer) error {
	receive := func(c api, ctx context.Context, q *nodev1alpha.ExportCheckpointRequest) (any, error) {
		ctx, call := connect.NewClientContext(ctx)
		if a.cluster.token != "" {
			call.RequestHeader().Set("Authorization", "Bearer "+a.cluster.token)
		}
		stream, err := c.ExportCheckpoint(ctx, q)
		if err != nil {
			return nil, err
		}
		defer stream.Close()
		hasBegun := false
		for stream.Receive() {
			if _, err := to.Write(stream.Msg().Data); err != nil {
				return nil, err
			}
			hasBegun = true
		}
		if err = stream.Err(); err != nil && hasBegun {
			err = fmt.Errorf("the archive is incomplete, so export it again: %v", err)
		}
		return nil, err
	}
	_, err := ask(ctx, &a.cluster, receive, &nodev1alpha.ExportCheckpointRequest{Name: job, Checkpoint: id})
	return err
}
