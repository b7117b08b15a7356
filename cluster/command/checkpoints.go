package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/report"
)

type deleteFlags struct {
	Force bool `help:"delete even a savepoint or the newest checkpoint, which loses state"`
}

// checkpointsCommand returns the commands on checkpoints in a state directory or a bucket. They work on those of all
// flows, also of flows that the program does not have. Some of them also work on a job of a cluster.
func (a *app) checkpointsCommand() *cli.Command {
	command := func(call, usage string, action cli.ActionFunc) *cli.Command {
		name, args, _ := strings.Cut(call, " ")
		return &cli.Command{
			Name: name, ArgsUsage: args, Usage: usage, Flags: a.flags("state", "copies-url", "job"), Action: action,
		}
	}
	return &cli.Command{
		Name: "checkpoints", Usage: "list, show, keep, verify, delete, export or import checkpoints",
		Flags: append(a.flags("state", "copies-url", "job"), hideFlags(flags(a.clusterFlags, ""))...),
		Commands: []*cli.Command{
			a.acceptJob(command("list", "list the complete checkpoints", a.listCheckpoints), a.listJobCheckpoints),
			a.acceptJob(command("show ID", "show what a checkpoint holds",
				withID(a.needStateOrJob, a.showCheckpoint)), a.showJobCheckpoint),
			withFlags(command("dump ID STEP", "print the state of a step as JSON lines; ID may be latest",
				a.dumpCheckpoint), &a.dumpFlags),
			command("keep ID LABEL", "keep a checkpoint until it is deleted",
				withID(a.needCheckpoints, a.keepCheckpoint)),
			command("verify ID", "read a checkpoint in full and compare its checksums",
				withID(a.needCheckpoints, a.verifyCheckpoint)),
			a.acceptJob(withFlags(command("delete ID", "delete a checkpoint and free its space",
				withID(a.needStateOrJob, a.deleteCheckpoint)), &a.deleteFlags, &a.confirmFlags), a.deleteJobCheckpoint),
			a.acceptJobToExport(command("export ID FILE",
				"write a checkpoint with all its state to an archive; - is standard output",
				withID(a.needStateOrJob, a.exportCheckpoint))),
			command("import FILE", "make -state DIR of an archive that export has written; - is standard input",
				a.importCheckpoint),
		},
	}
}

// withID returns the action of a command whose first argument is the number of a checkpoint. If the flags pass check,
// the action calls do with that number and the second argument.
func withID(check func() error, do func(ctx context.Context, id uint64, arg string) error) cli.ActionFunc {
	return func(ctx context.Context, cmd *cli.Command) error {
		id, err := checkpointID(cmd.Args().First())
		if err = cmp.Or(err, check()); err != nil {
			return err
		}
		return do(ctx, id, cmd.Args().Get(1))
	}
}

// needState returns an error if the command line names no state directory.
func (a *app) needState() error {
	if a.settings.State != "" {
		return nil
	}
	return usagef("%s: name the state directory with -state DIR", a.call())
}

// needStateOrJob is needCheckpoints for a command that also works on a job.
func (a *app) needStateOrJob() error { return a.needCheckpointsOr(", or a job of a cluster") }

// A storeOpener is [snapshot.Open] or [snapshot.View].
type storeOpener func(snapshot.Config) (*snapshot.Store, error)

// useCheckpoint opens the state directory, calls use and closes the directory. It prints the result of use,
// such as "is deleted", after the checkpoint's number.
func (a *app) useCheckpoint(open storeOpener, id uint64, use func(*snapshot.Store) (done string, err error)) error {
	s, err := openStore(open, a.settings.State, a.logger())
	if err != nil {
		return err
	}
	done, err := use(s)
	if err == nil {
		err = a.printOutcome(id, done)
	}
	return errors.Join(err, s.Close())
}

// printOutcome prints the result of a command on a checkpoint, unless it is "".
func (a *app) printOutcome(id uint64, done string) (err error) {
	if done != "" {
		_, err = fmt.Fprintf(a.Stdout, "checkpoint %d %s\n", id, done)
	}
	return err
}

func (a *app) keepCheckpoint(_ context.Context, id uint64, label string) error {
	if err := report.CheckLabel(label); err != nil {
		return &usageError{err}
	}
	if a.inBucket() {
		return a.errNeedsOwner("take a savepoint of the flow, or export the checkpoint")
	}

	return a.useCheckpoint(snapshot.Open, id, func(s *snapshot.Store) (string, error) {
		if _, err := s.Load(id); err != nil {
			return "", err
		}
		return fmt.Sprintf("is kept as %q", label), s.MakeSavepoint(id, label)
	})
}

func (a *app) deleteCheckpoint(ctx context.Context, id uint64, _ string) error {
	if a.inBucket() {
		return a.deleteInBucket(ctx, id)
	}
	return a.useCheckpoint(snapshot.Open, id, func(s *snapshot.Store) (string, error) {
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

func (a *app) exportCheckpoint(ctx context.Context, id uint64, path string) error {
	if a.inBucket() {
		return a.exportFromBucket(ctx, id, path)
	}
	return a.useCheckpoint(snapshot.View, id, func(s *snapshot.Store) (string, error) {
		return a.writeArchive(ctx, s, id, path)
	})
}

// writeArchive writes a checkpoint to a new file or, for "-", to standard output. It removes an incomplete file.
func (a *app) writeArchive(ctx context.Context, s *snapshot.Store, id uint64, path string) (done string, err error) {
	done, err = a.saveArchive(id, path, func(to io.Writer) error { return s.Export(ctx, id, to) })
	if err != nil {
		return "", err
	}
	if damage := s.LogDamage(); damage != nil && isNewest(s, id) {
		a.warn(fmt.Sprintf("the latest commits are lost; this is the state before them: %v", damage))
	}
	m, err := s.Load(id)
	if err == nil && (actors.Unsent{}).Verify(ctx, m, true) != nil {
		a.warn("the archive lacks output that a sink has not sent yet, so no flow can resume from it; export a " +
			"savepoint, which has that output")
	}
	return done, err
}

// saveArchive is writeArchive for an archive that export writes.
func (a *app) saveArchive(id uint64, path string, export func(io.Writer) error) (done string, err error) {
	archive := &counter{Writer: a.Stdout}
	defer a.showProgress("writing the archive", archive)()
	if path == "-" {
		return "", export(archive)
	}

	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return "", fmt.Errorf("export checkpoint %d: %w; name a new file", id, err)
	}
	archive.Writer = f
	if err := errors.Join(export(archive), f.Sync(), f.Close()); err != nil {
		return "", errors.Join(err, os.Remove(path))
	}
	return "is in " + path, nil
}

func (a *app) importCheckpoint(ctx context.Context, cmd *cli.Command) error {
	if a.inBucket() {
		return a.errNeedsOwner("import into -state DIR, and run the flow with that and a -copies-url that has " +
			"no checkpoints yet")
	}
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
func openStore(open storeOpener, dir string, log *slog.Logger) (*snapshot.Store, error) {
	owner, err := snapshot.Owner(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, noCheckpoints(dir)
	}
	if err != nil {
		return nil, fmt.Errorf("open state directory %s: %w", dir, err)
	}

	// Retain everything: only a run of the flow may delete its old checkpoints.
	return open(snapshot.Config{Dir: dir, Flow: owner.Flow, Retain: math.MaxInt, Logger: log})
}

func noCheckpoints(dir string) error {
	return fmt.Errorf("open state directory %s: it holds no checkpoints; "+
		"name the directory that the flow ran with", dir)
}
