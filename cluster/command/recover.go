package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/cluster/internal/redact"
	"github.com/flyball-stream/flyball/cluster/node"
)

type recoverFlags struct {
	Data      string `help:"directory of a stopped node"`
	CopiesDir string `help:"directory that all nodes share, if they have one"`
	Rejoin    bool   `help:"let the node join the cluster that was recovered from another one"`
	Yes       bool   `help:"confirm that all other nodes are off, and that the lost ones stay off"`
}

// recoverCommand returns the command that recovers a cluster from a lost quorum.
func (a *app) recoverCommand() *cli.Command {
	f := &recoverFlags{}
	return withFlags(&cli.Command{
		Name: "recover", Usage: "recover a cluster whose quorum is lost for good, from the directory of one node",
		Description: "Stop all nodes first. The command shows its plan, and changes nothing until that is confirmed.",
		Action: func(ctx context.Context, _ *cli.Command) error {
			switch {
			case f.Data == "":
				return usagef("nodes recover: name the directory of a stopped node, -data DIR")
			case f.Rejoin:
				return a.withCall(a.rejoin(f.Data))
			}
			return a.withCall(a.recoverCluster(ctx, f))
		},
	}, f)
}

func (a *app) rejoin(dir string) error {
	if err := node.Rejoin(dir); err != nil {
		return err
	}
	_, err := fmt.Fprintln(a.Stdout, "the node has set its Raft log aside; start it with the address of the "+
		"recovered node (-join, -peers)")
	return err
}

func (a *app) recoverCluster(ctx context.Context, f *recoverFlags) (err error) {
	if _, err := os.Stat(f.CopiesDir); err != nil && f.CopiesDir != "" {
		return usagef("-copies-dir: %w", err)
	}
	r, err := node.PlanRecovery(node.Config{
		Dir: f.Data, Cluster: node.ClusterConfig{CopiesDir: f.CopiesDir}, BuildFlow: a.buildJob, Log: a.logger(),
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	if _, err := io.WriteString(a.Stdout, redact.Text(describeRecovery(r))); err != nil {
		return err
	}

	if !f.Yes && (a.keyboard() == nil || a.out.json) {
		return errors.New("nothing has changed; when all other nodes are off and the lost ones stay off, add -yes")
	} else if !f.Yes {
		if err := a.confirm("Are all other nodes off, and do the lost ones stay off?"); err != nil {
			return err
		}
	}
	if err := r.Apply(ctx); err != nil {
		return err
	}
	_, err = fmt.Fprintln(a.Stdout, "\nThe cluster is recovered. Start this node. Start other survivors after "+
		"\"nodes recover -rejoin\", and replace lost nodes with empty directories.")
	return err
}

// describeRecovery says what a recovery does, and what may repeat after it.
func describeRecovery(r *node.Recovery) string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	line("The log ends with entry %d of term %d. Of several survivors, take the one with the highest term, "+
		"then entry.", r.Index, r.Term)
	if r.Damage != nil {
		line("It is not whole (%v). Entries that are known to be lost: %d.", r.Damage, r.Missing)
	}
	line("Jobs that were submitted, changed or ended later are as they were then.")
	for _, j := range r.Jobs {
		line("\njob %s", j.Name)
		if !j.Runs {
			line("  does not run until it is submitted again")
		}
		switch {
		case j.Checkpoint == 0:
			line("  has no checkpoint here, and begins from the start")
		case j.Taken.IsZero():
			line("  resumes from %s, and needs other survivors or its -copies-url for a part of it", resumePoint(j))
			line("  fails without these; an exported savepoint can then take its place (checkpoints import)")
		default:
			line("  resumes from %s", resumePoint(j))
		}
		if len(j.Outputs) > 0 {
			line("  output after that may repeat, and cannot be fenced, in: %s", strings.Join(j.Outputs, "; "))
		}
	}
	for _, o := range r.Orphans {
		if o.To == "" {
			line("\n%s belongs to no job of the log, and has no whole checkpoint", o.Dir)
		} else {
			line("\n%s belongs to no job of the log; submit its job with -from-state %s", o.Dir, o.To)
		}
		if o.HasLog {
			line("  that has only its latest checkpoint: the commits after it are lost, and their output may repeat")
		}
	}
	line("\nOutput repeats only if the lost nodes have made later commits. Input that they have " +
		"acknowledged and that cannot be read again, such as webhooks, is then lost.")
	if len(r.Others) > 0 {
		line("These nodes must stay off with their present directories, or they may write to the same outputs: %s",
			strings.Join(r.Others, ", "))
	}
	return b.String()
}

// resumePoint names the checkpoint or commit from which a job resumes.
func resumePoint(j node.RecoveredJob) string {
	text := fmt.Sprintf("checkpoint %d", j.Checkpoint)
	if !j.Taken.IsZero() {
		text += " of " + j.Taken.UTC().Format(time.DateTime) + " UTC"
	}
	switch {
	case j.Commit != 0:
		return fmt.Sprintf("commit %d, which follows %s", j.Commit, text)
	case j.HasLog:
		return text + " or the last commit after it"
	}
	return text
}
