package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"os"

	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/report"
)

type deleteFlags struct {
	Force bool `help:"delete even a savepoint or the newest checkpoint, which loses state"`
}

// checkpointsCommand returns the commands on checkpoints in a state directory. They work on directories of all flows,
// also of flows that the program does not have. Some of them also work on a job of a cluster.
func (a *app) checkpointsCommand() *cli.Command {
	return &cli.Command{
		Name: "checkpoints", Usage: "list, show, keep, verify, delete, export or import checkpoints",
		Flags: append(a.flags("state"), hideFlags(flags(a.clusterFlags, ""))...),
		Commands: []*cli.Command{
			a.acceptJob(&cli.Command{
				Name: "list", Usage: "list the complete checkpoints",
				Flags: a.flags("state"), Action: a.listCheckpoints,
			}, a.listJobCheckpoints, false),
			a.acceptJob(&cli.Command{
				Name: "show", ArgsUsage: "ID", Usage: "show what a checkpoint holds",
				Flags: a.flags("state"), Action: a.showCheckpoint,
			}, a.showJobCheckpoint, true),
			withFlags(&cli.Command{
				Name: "dump", ArgsUsage: "ID STEP", Usage: "print the state of a step as JSON lines; ID may be latest",
				Flags: a.flags("state"), Action: a.dumpCheckpoint,
			}, &a.dumpFlags),
			{
				Name: "keep", ArgsUsage: "ID LABEL", Usage: "keep a checkpoint until it is deleted",
				Flags: a.flags("state"), Action: a.keepCheckpoint,
			},
			{
				Name: "verify", ArgsUsage: "ID", Usage: "read a checkpoint in full and compare its checksums",
				Flags: a.flags("state"), Action: a.verifyCheckpoint,
			},
			a.acceptJob(withFlags(&cli.Command{
				Name: "delete", ArgsUsage: "ID", Usage: "delete a checkpoint and free its space",
				Flags: a.flags("state"), Action: a.deleteCheckpoint,
			}, &a.deleteFlags, &a.confirmFlags), a.deleteJobCheckpoint, true),
			{
				Name: "export", ArgsUsage: "ID FILE",
				Usage: "write a checkpoint with all its state to an archive; - is standard output",
				Flags: a.flags("state"), Action: a.exportCheckpoint,
			},
			{
				Name: "import", ArgsUsage: "FILE",
				Usage: "make -state DIR of an archive that export has written; - is standard input",
				Flags: a.flags("state"), Action: a.importCheckpoint,
			},
		},
	}
}

// acceptJob lets a command on a state directory also take a job of a cluster, as an argument before the checkpoint.
// It then calls forJob in place of the command's action. TakesID says whether the command has the number of a
// checkpoint as an argument.
func (a *app) acceptJob(
	c *cli.Command, forJob func(ctx context.Context, job string, id uint64) error, takesID bool,
) *cli.Command {
	c.Action = a.jobOrDirectory(forJob, takesID, c.Action)
	c.Flags = append(c.Flags, flags(a.clusterFlags, "Cluster")...)
	if c.ArgsUsage == "" {
		c.ArgsUsage = "[JOB]"
	} else {
		c.ArgsUsage = "[JOB] " + c.ArgsUsage
	}
	return c
}

// needState returns an error if the command line names no state directory.
func (a *app) needState() error {
	if a.settings.State != "" {
		return nil
	}
	return usagef("%s: name the state directory with -state DIR", a.call())
}

// needStateOrJob is needState for a command that also works on a job.
func (a *app) needStateOrJob() error {
	if err := a.needState(); err != nil {
		return usagef("%w, or a job of a cluster", err)
	}
	return nil
}

// changeCheckpoint opens the state directory, calls change and closes the directory. It prints what change returns,
// such as "is deleted", after the checkpoint's number.
func (a *app) changeCheckpoint(id uint64, change func(*snapshot.Store) (done string, err error)) error {
	s, err := openStore(a.settings.State, a.logger())
	if err != nil {
		return err
	}
	done, err := change(s)
	if err == nil && done != "" {
		_, err = fmt.Fprintf(a.Stdout, "checkpoint %d %s\n", id, done)
	}
	return errors.Join(err, s.Close())
}

func (a *app) keepCheckpoint(_ context.Context, cmd *cli.Command) error {
	id, err := checkpointID(cmd.Args().First())
	if err = cmp.Or(err, a.needState()); err != nil {
		return err
	}
	label := cmd.Args().Get(1)
	if err := report.CheckLabel(label); err != nil {
		return &usageError{err}
	}

	return a.changeCheckpoint(id, func(s *snapshot.Store) (string, error) {
		return fmt.Sprintf("is kept as %q", label), s.MakeSavepoint(id, label)
	})
}

func (a *app) verifyCheckpoint(_ context.Context, cmd *cli.Command) error {
	id, err := checkpointID(cmd.Args().First())
	if err = cmp.Or(err, a.needState()); err != nil {
		return err
	}
	return a.changeCheckpoint(id, func(s *snapshot.Store) (string, error) {
		defer a.showProgress("reading the checkpoint", nil)()
		var damages []error
		for _, d := range s.Verify(id) {
			damages = append(damages, d)
		}
		if len(damages) > 0 {
			return "", fmt.Errorf("verify checkpoint %d:\n%w", id, errors.Join(damages...))
		}
		return "is intact", nil
	})
}

func (a *app) deleteCheckpoint(ctx context.Context, cmd *cli.Command) error {
	id, err := checkpointID(cmd.Args().First())
	if err = cmp.Or(err, a.needStateOrJob()); err != nil {
		return err
	}
	return a.changeCheckpoint(id, func(s *snapshot.Store) (string, error) {
		force := a.deleteFlags.Force
		if err := s.Delete(id, force); err != nil {
			if !force && !errors.Is(err, snapshot.ErrNotFound) {
				err = fmt.Errorf("%w, with -force", err)
			}
			return "", err
		}

		defer a.showProgress("freeing space", nil)()
		if err := s.Collect(ctx); err != nil {
			return "", fmt.Errorf("checkpoint %d is deleted, but its space could not be freed: %w", id, err)
		}
		return "is deleted", nil
	})
}

func (a *app) exportCheckpoint(ctx context.Context, cmd *cli.Command) error {
	id, err := checkpointID(cmd.Args().First())
	if err = cmp.Or(err, a.needState()); err != nil {
		return err
	}
	return a.changeCheckpoint(id, func(s *snapshot.Store) (string, error) {
		return a.writeArchive(ctx, s, id, cmd.Args().Get(1))
	})
}

// writeArchive writes a checkpoint to a new file or, for "-", to standard output. It removes an incomplete file.
func (a *app) writeArchive(ctx context.Context, s *snapshot.Store, id uint64, path string) (done string, err error) {
	archive := &counter{Writer: a.Stdout}
	defer a.showProgress("writing the archive", archive)()
	if path == "-" {
		return "", s.Export(ctx, id, archive)
	}

	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return "", fmt.Errorf("export checkpoint %d: %w; name a new file", id, err)
	}
	archive.Writer = f
	if err := errors.Join(s.Export(ctx, id, archive), f.Sync(), f.Close()); err != nil {
		return "", errors.Join(err, os.Remove(path))
	}
	return "is in " + path, nil
}

func (a *app) importCheckpoint(ctx context.Context, cmd *cli.Command) error {
	if a.settings.State == "" {
		return usagef("checkpoints import: name the directory to make with -state DIR")
	}
	in, err := openInput(cmd.Args().First())
	if err != nil {
		return fmt.Errorf("import a checkpoint: %w", err)
	}
	defer in.Close()

	archive := &counter{Reader: in}
	done := a.showProgress("reading the archive", archive)
	m, err := snapshot.Import(ctx, snapshot.Config{Dir: a.settings.State, Logger: a.logger()}, archive)
	done()
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(a.Stdout, "checkpoint %d of flow %s is in %s\n", m.ID, m.Flow, a.settings.State)
	return err
}

// openStore opens an existing state directory, whatever its flow is.
func openStore(dir string, log *slog.Logger) (*snapshot.Store, error) {
	owner, err := snapshot.Owner(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, noCheckpoints(dir)
	}
	if err != nil {
		return nil, fmt.Errorf("open state directory %s: %w", dir, err)
	}

	// Retain everything: only a run of the flow may delete its old checkpoints.
	return snapshot.Open(snapshot.Config{Dir: dir, Flow: owner.Flow, Retain: math.MaxInt, Logger: log})
}

func noCheckpoints(dir string) error {
	return fmt.Errorf("open state directory %s: it holds no checkpoints; "+
		"name the directory that the flow ran with", dir)
}
