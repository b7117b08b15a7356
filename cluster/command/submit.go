package command

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"connectrpc.com/connect"
	"github.com/urfave/cli/v3"
	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/cluster/internal/redact"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/runner"
	"github.com/flyball-stream/flyball/cluster/internal/script"
	"github.com/flyball-stream/flyball/cluster/node"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// submitCommand returns the command that runs a flow on a cluster. Each flow is a subcommand with the flags of run.
func (a *app) submitCommand() *cli.Command {
	how := slices.Concat(a.clusterFlags, paramsIn(&a.submitFlags))
	if a.language != nil {
		return a.submitScriptCommand(how)
	}
	run := slices.DeleteFunc(slices.Clone(a.settingFlags), func(p *param) bool {
		return slices.Contains(runOnlyFlags, p.name)
	})
	c := &cli.Command{
		Name: "submit", ArgsUsage: "FLOW [flags of run]", Usage: "run a flow on a cluster, and follow it",
		Category: clusterHeading, Flags: append(flags(how, ""), hideFlags(flags(run, ""))...),
	}
	for _, f := range a.Flows {
		i, err := newInvocation(f, hideNodeVariables(a.Env), a.takenNames()...)
		c.Commands = append(c.Commands, &cli.Command{
			Name: f.Name(), Usage: fmt.Sprintf("%v", f.Guarantee()),
			Flags: append(i.flags(runOnlyFlags...), i.yieldingFlags(how, "Cluster")...),
			Action: func(ctx context.Context, _ *cli.Command) error {
				if err != nil {
					return err
				}
				return a.submit(ctx, i)
			},
		})
	}
	return c
}

// runOnlyFlags lists the flags of run that jobs do not have.
var runOnlyFlags = append([]string{
	"flow", "job", "state", "standby", "from-label", "spill-dir", "http", "allow-host", "picture", "verbose",
}, rightsFlags...)

// submit submits a flow to the cluster and follows the job. The flags of the flow may also stand before its name.
func (a *app) submit(ctx context.Context, i *invocation) error {
	dir, err := os.Getwd()
	if err != nil {
		return err
	}

	// The job gets all flags that were given, wherever they stand.
	before := a.settingFlags
	if a.flow == i.flow {
		before = slices.Concat(before, a.flowFlags)
	}
	if err := i.inherit(before); err != nil {
		return err
	}
	if err := i.settings.check(); err != nil {
		return &usageError{err}
	}
	a.warn(append(i.ignoredVariables(a.Env, true), passwordWarnings(i.arguments())...)...)

	q := &nodev1.SubmitJobRequest{
		Job: &nodev1.Job{
			Name: cmp.Or(a.submitFlags.Name, i.flow.Name()), Flow: i.flow.Name(),
			Arguments: i.arguments(), Directory: dir,
		},
		FromState: a.submitFlags.FromState,
	}
	if g, err := i.build(dir); err == nil { // otherwise a node reports the error, unless only this machine has it
		if q.Build, err = node.Build(); err != nil {
			return fmt.Errorf("submit %s: identify this program: %w", i.flow.Name(), err)
		}
		q.Fingerprint = g.Fingerprint()
	} else if isScript(i.params) { // the mistake may be a password, which no node should get
		return err
	}
	if a.submitFlags.Apply {
		return a.apply(ctx, q, i.settings.Quiet)
	}
	stopWatching := a.warnWithoutLeader(ctx)
	r, err := a.trySubmit(ctx, q)
	stopWatching()
	if err != nil {
		return fmt.Errorf("submit %s: %w", subjectOf(q.Job), err)
	}
	a.warn(r.Warnings...)

	j := r.Job
	if a.submitFlags.Detach {
		if j, err = a.awaitOpened(ctx, j); err != nil || j == nil {
			return err
		}
	}
	if !i.settings.Quiet && !r.NothingLeft {
		a.printf("job %s runs on %s", j.Name, report.Count(len(j.Nodes), "node"))
		for _, absent := range j.Absences {
			a.printf("without %s: %s", absent.Node, absent.Reason)
		}
	}
	if a.submitFlags.Detach {
		return nil
	}
	return a.follow(ctx, j.Name, i.settings.Quiet, r.Warnings)
}

// subjectOf returns the argument of submit: the file of a job's script, or else its flow.
func subjectOf(j *nodev1.Job) string { return cmp.Or(script.Split(j.Arguments).File, j.Flow) }

// apply makes a job run as a submission asks, whether it exists or not.
func (a *app) apply(ctx context.Context, q *nodev1.SubmitJobRequest, quiet bool) error {
	stopWatching := a.warnWithoutLeader(ctx)
	r, err := ask(ctx, &a.cluster, api.ApplyJob, &nodev1.ApplyJobRequest{Submission: q})
	stopWatching()
	if err != nil {
		return fmt.Errorf("submit %s: %w", subjectOf(q.Job), err)
	}
	a.warn(r.Warnings...)

	j := r.Job
	if r.Outcome == nodev1.ApplyJobResponse_OUTCOME_STARTED || r.Outcome == nodev1.ApplyJobResponse_OUTCOME_UPDATED {
		a.submitFlags.Detach = true // an interrupt is an error
		if j, err = a.awaitOpened(ctx, j); err != nil || j == nil {
			return err
		}
	}
	switch nodes := report.Count(len(j.Nodes), "node"); {
	case quiet:
	case r.Outcome == nodev1.ApplyJobResponse_OUTCOME_FINISHED:
		a.printf("job %s has finished, and does not run again", j.Name)
	case r.Outcome == nodev1.ApplyJobResponse_OUTCOME_UNCHANGED:
		a.printf("job %s is unchanged", j.Name)
	case r.Outcome == nodev1.ApplyJobResponse_OUTCOME_UPDATED:
		a.printf("job %s runs on %s with "+remedy.Say("the new arguments"), j.Name, nodes)
	default:
		a.printf("job %s runs on %s", j.Name, nodes)
	}
	if !a.submitFlags.Wait {
		return nil
	}
	return a.follow(ctx, j.Name, quiet, r.Warnings)
}

// leaderPeriod is the time between two questions whether a cluster that has not answered a request has a leader.
const leaderPeriod = 2 * time.Second

// warnWithoutLeader warns once if a request waits because the cluster has no leader, until the caller calls stop.
func (a *app) warnWithoutLeader(ctx context.Context) (stop func()) {
	own, warned := a.cluster, false // the command uses its connection at the same time
	own.urls = slices.Clone(own.urls)
	ctx, cancel := context.WithCancel(ctx)
	stopAsking := runner.Every(leaderPeriod, func() {
		r, err := ask(ctx, &own, api.ListNodes, &nodev1.ListNodesRequest{})
		if err == nil && !warned && !slices.ContainsFunc(r.Nodes, (*nodev1.Node).GetLeads) {
			a.warn(fmt.Sprintf("the cluster has no leader, so the job waits for a quorum; \"%s nodes\" shows which "+
				"servers to start", a.name()))
			warned = true
		}
	})
	return func() {
		cancel()
		stopAsking()
	}
}

// passwordWarnings returns a warning for each argument of a job that has a password.
func passwordWarnings(arguments []string) (warnings []string) {
	for _, argument := range arguments {
		name, _, _ := strings.Cut(argument, "=")
		switch {
		case redact.Argument(argument) == argument:
		case name == script.ExpansionFlag:
			warnings = append(warnings, "the imported declarations seem to have a password, which all nodes store in "+
				"plain text; see plan -expand")
		case name == script.TextFlag:
			warnings = append(warnings, "the script seems to have a password, which all nodes store in plain text; "+
				"write env:NAME or @FILE")
		default:
			warnings = append(warnings, fmt.Sprintf("-%s has a password, which all nodes store in plain text; "+
				remedy.Say("make the parameter a secret.Ref, and pass env:NAME or @FILE"), name))
		}
	}
	return warnings
}

// awaitOpened waits until a job has opened its sources and sinks, or is over. It returns no job if an interrupt comes
// first.
func (a *app) awaitOpened(ctx context.Context, j *nodev1.Job) (*nodev1.Job, error) {
	if j.Build == "" { // nodes of the first release do not say when
		return j, nil
	}
	return a.watchJob(ctx, j.Name, false, func(now *nodev1.Job) bool {
		return now.Opened != nil || now.State > nodev1.Job_STATE_WAITING
	})
}

// trySubmit submits a job to a cluster. If the node that was asked is lost before it answers, trySubmit asks another
// one whether the job runs. An earlier job of the name does not count.
func (a *app) trySubmit(ctx context.Context, q *nodev1.SubmitJobRequest) (*nodev1.SubmitJobResponse, error) {
	name := &nodev1.GetJobRequest{Name: q.Job.Name}
	before, beforeErr := ask(ctx, &a.cluster, api.GetJob, name)
	r, err := ask(ctx, &a.cluster, api.SubmitJob, q)
	if !isConnectionLost(err) {
		return r, err
	}

	if beforeErr == nil || connect.CodeOf(beforeErr) == connect.CodeNotFound {
		now, _ := ask(ctx, &a.cluster, api.GetJob, name)
		j := now.GetJob()
		isNew := !proto.Equal(j.GetSubmitted(), before.GetJob().GetSubmitted())
		if j != nil && isNew && isSameRequest(j, q.Job) && j.State != nodev1.Job_STATE_FAILED {
			return &nodev1.SubmitJobResponse{Job: j}, nil
		}
	}
	return nil, fmt.Errorf("%w; the job may run all the same: see \"%s jobs\"", err, a.name())
}

// isSameRequest reports whether two jobs run the same flow with the same arguments.
func isSameRequest(a, b *nodev1.Job) bool {
	a, b = redact.Message(a), redact.Message(b)
	return a.Flow == b.Flow && slices.Equal(a.Arguments, b.Arguments) && a.Directory == b.Directory
}

// followPeriod is the time between two requests about a job.
const followPeriod = 200 * time.Millisecond

// follow shows the progress of a job until it ends. An interrupt leaves it running. Warnings that have been shown are
// not repeated.
func (a *app) follow(ctx context.Context, name string, quiet bool, shown []string) error {
	j, err := a.watchJob(ctx, name, !quiet && !a.submitFlags.Wait, func(j *nodev1.Job) bool {
		return j.State > nodev1.Job_STATE_WAITING
	})
	if err != nil || j == nil {
		return err
	}
	a.printf("%s", j.Summary)
	if j.Reason != "" && !slices.Contains(shown, j.Reason) {
		a.printf("%s", j.Reason)
	}
	if a.submitFlags.Wait && j.State != nodev1.Job_STATE_ENDED {
		return fmt.Errorf("job %s was %s before the end of its input", name, report.StateOf(j))
	}
	return nil
}

// watchJob waits until a condition of a job holds, and returns the job. A failed job is an error. After an interrupt,
// which leaves the job running, it returns no job.
func (a *app) watchJob(
	ctx context.Context, name string, progress bool, enough func(*nodev1.Job) bool,
) (*nodev1.Job, error) {
	interrupts, unsubscribe := a.subscribeInterrupts()
	defer unsubscribe()
	defer a.out.show("")
	waits := ""          // the reason for waiting that was printed last
	unreachable := false // no node has answered the last request
	for {
		r, err := ask(ctx, &a.cluster, api.GetJob, &nodev1.GetJobRequest{Name: name})
		switch j := r.GetJob(); {
		case ctx.Err() != nil:
			return nil, nil
		case isRefusal(err):
			return nil, err
		case err != nil && !unreachable: // the node may come back
			a.warn("no node answers; waiting for one: " + err.Error())
		case err != nil:
		case j.State == nodev1.Job_STATE_FAILED:
			return nil, fmt.Errorf("job %s failed: %s", name, j.Reason)
		case enough(j):
			return j, nil
		case j.State == nodev1.Job_STATE_WAITING && j.Reason != waits && a.out.width() == 0:
			waits = j.Reason
			a.printf("job %s waits: %s", name, waits)
		case progress:
			a.out.show(report.Line(append([]string{firstLine(j.Reason)}, j.Progress...), a.out.width()-1))
		}
		unreachable = err != nil
		select {
		case <-time.After(followPeriod):
		case <-interrupts:
			goes := fmt.Sprintf("job %s goes on; \"%s cancel %[1]s\" ends it", name, a.name())
			if a.submitFlags.Wait || a.submitFlags.Detach {
				return nil, fmt.Errorf("%w; %s", errAborted, goes)
			}
			a.printf("%s", goes)
			return nil, nil
		case <-ctx.Done():
			return nil, nil
		}
	}
}
