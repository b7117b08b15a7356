package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"path/filepath"
	"slices"
	"time"

	"connectrpc.com/connect"
	"github.com/oklog/ulid/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/cluster/internal/redact"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/script"
	"github.com/flyball-stream/flyball/dataflow/plan"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A job comes to run in these steps:
//
//  1. The node that is asked builds the flow and chooses the nodes for it. If another one is to lead the job, it passes
//     the request on, and that node begins again with this step.
//  2. It checks that the flow can resume from the job's state (check.go), and proposes that the job runs on these
//     nodes. The committed entry of the Raft log is the job's first epoch.
//  3. The leader opens its part of the state, and asks each other node once to take part. Each builds the flow,
//     compares it with the leader's, and opens its own part. If a node refuses, the epoch is revoked.
//  4. The leader runs the flow.
//
// Each node builds the flow once, except for a script whose planner is chosen in step 1 (planner.go).

// SubmitJob starts a job, or resumes it from its state.
func (n *Node) SubmitJob(ctx context.Context, q *nodev1.SubmitJobRequest) (*nodev1.SubmitJobResponse, error) {
	name := cmp.Or(q.GetJob().GetName(), q.GetJob().GetFlow())
	if err := cmp.Or(checkName(name), checkArguments(q.GetJob().GetArguments())); err != nil {
		return nil, connect.NewError(connect.CodeInvalidArgument, err)
	}
	if err := n.awaitEpoch(ctx, name, 0); err != nil {
		return nil, connect.NewError(connect.CodeUnavailable, err)
	}
	if err := n.checkOlderJob(name); err != nil {
		return nil, connect.NewError(connect.CodeFailedPrecondition, err)
	}
	if n.control.State().GetJobs()[name] != nil { // it may just have been forgotten, and its state would seem lost
		syncing, cancel := context.WithTimeout(ctx, n.timeouts.Election)
		_ = n.control.ReadBarrier(syncing) // beginSubmission waits for a quorum
		cancel()
	}
	others := n.awaitConnections(ctx)
	j, done := n.useJob(name)
	defer done()
	self, passed := n.Link.Name, api.Caller(ctx) != ""
	j.awaitClosedEpoch(ctx)

	// The node that led the job before has its state, so it leads again if it is there.
	before := j.currentRecord()
	if slices.Contains(others, before.Lead) && !passed {
		return j.passToLeader(ctx, before.Lead, q)
	}
	if err := checkNewName(name, q.Job.Flow); err != nil && before.Flow == "" {
		return nil, connect.NewError(connect.CodeInvalidArgument, err)
	}
	if e := j.ledEpoch(); e != nil { // the user should hear of that first, and not of mistakes in the arguments
		return nil, connect.NewError(connect.CodeAlreadyExists, e.errRunning())
	}

	// Step 1: build the flow and choose the nodes.
	record := &nodev1.Job{
		Name: name, Flow: q.Job.Flow, Arguments: script.WithPlanner(q.Job.Arguments, 0), Directory: q.Job.Directory,
		Lead: self, State: nodev1.Job_STATE_RUNNING, Submitted: timestamppb.New(n.clock.Wall()), Build: n.build,
		Figures: before.Figures, Parallelism: q.Parallelism,
	}
	f, err := j.build(record)
	if q.Since != nil && control.LatestCheckpoint(n.control.State().GetJobs()[name]).GetId() > *q.Since {
		f.config.From = 0
	}
	warnings, err := n.compareProgram(q, f, err) // different programs may be why the build failed
	if err == nil {
		f, err = withPlanner(ctx, j, record, f, q.FromState)
	}
	if err != nil {
		return nil, connect.NewError(connect.CodeFailedPrecondition, err)
	}
	if passed {
		record.Nodes = q.Job.Nodes
	}
	defer n.placer.forget(record)
	if record.Nodes, err = n.chooseNodes(record, f, passed || q.FromState != ""); err != nil {
		return nil, connect.NewError(connect.CodeFailedPrecondition, err)
	} else if leader := record.Nodes[0]; leader != self {
		q = proto.CloneOf(q)
		q.Job.Nodes = record.Nodes
		return j.passToLeader(ctx, leader, q)
	}

	// Steps 2 to 4: this node leads the job.
	release, err := j.acquire(ctx)
	if err != nil {
		return nil, connect.NewError(connect.CodeUnavailable, err)
	}
	defer release()
	if err := j.checkFree(q.Job.Flow); err != nil {
		return nil, connect.NewError(connect.CodeAlreadyExists, err)
	}
	if err := j.beginSubmission(ctx, submission{record: record, flow: f, state: q.FromState, since: q.Since}); err != nil {
		code := connect.CodeFailedPrecondition
		if _, silent := errors.AsType[*noAnswerError](err); silent {
			code = connect.CodeUnavailable
		}
		return nil, connect.NewError(code, err)
	}
	warnings = append(warnings, f.warnings()...)
	a := &nodev1.SubmitJobResponse{Job: proto.CloneOf(record), Warnings: warnings, NothingLeft: j.finishedAt != 0}
	if a.NothingLeft {
		a.Warnings = append(a.Warnings, report.NothingLeft(j.finishedAt))
	}
	a.Job.Absences = n.absences(name)
	return a, nil
}

// checkArguments refuses arguments that were copied from a place where their passwords are masked.
func checkArguments(arguments []string) error {
	if i := slices.IndexFunc(arguments, redact.IsMasked); i >= 0 {
		return fmt.Errorf("flag -%s: its password is masked; write the real one", arguments[i])
	}
	return nil
}

// awaitConnections returns the names of the other nodes that this one can use. It waits a moment until all of them are
// connected. A job does without the nodes that stay unreachable.
func (n *Node) awaitConnections(ctx context.Context) (others []string) {
	ctx, cancel := context.WithTimeout(ctx, n.timeouts.Answer)
	defer cancel()
	for {
		others = place.Without(place.Names(n.usableNodes()), []string{n.Link.Name})
		if _, _, err := n.exchange.Unreachable(others); err == nil || ctx.Err() != nil {
			return others
		}
		env.Wait(ctx, 50*time.Millisecond)
	}
}

// passToLeader passes a submission on to the node that is to lead the job. It stores the job's record here, so that
// this node can answer requests about the job before it applies the entry.
func (j *job) passToLeader(
	ctx context.Context, leader string, q *nodev1.SubmitJobRequest,
) (*nodev1.SubmitJobResponse, error) {
	a, err := j.node.apiOf(leader).SubmitJob(ctx, q)
	if err != nil {
		return a, err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.record.Run < a.Job.Run {
		j.record = a.Job
	}
	return a, nil
}

// builtFlow is the flow of a job as one node has built it, with the configuration that the job's arguments ask for.
type builtFlow struct {
	graph  *plan.Graph
	config actors.Config
}

// commitNotice returns the [actors.CommitNotice] of the flow in a cluster.
func (f builtFlow) commitNotice() string {
	f.config.Epoch = &actors.Epoch{}
	return actors.CommitNotice(f.graph, f.config)
}

// warnings returns the warnings of the flow's plan and settings. A flow that does not compile has none: opening it
// fails.
func (f builtFlow) warnings() (texts []string) {
	p, err := plan.Compile(f.graph, plan.Config{Parallelism: f.config.Parallelism})
	if err != nil {
		return nil
	}
	for _, w := range p.Warnings {
		texts = append(texts, w.String())
	}
	if text := f.commitNotice(); text != "" {
		texts = append(texts, text)
	}
	return texts
}

func (j *job) build(record *nodev1.Job) (f builtFlow, err error) {
	err = j.node.inquest.visit(record, func() (err error) {
		f.graph, f.config, err = j.node.BuildFlow(record, j.log())
		return err
	})
	if err != nil {
		err = fmt.Errorf("node %s: %w", j.node.Link.Name, err) // other nodes may know other flows
	}
	f.config.Parallelism = cmp.Or(int(record.Parallelism), f.config.Parallelism)
	return f, err
}

// compareProgram compares the program that submits a job with this node's program, given the flow that the node has
// built, or the error of that. It returns an error if the two programs build different plans, and a warning if only
// their builds differ. A program without the flow sends no build.
func (n *Node) compareProgram(q *nodev1.SubmitJobRequest, f builtFlow, err error) (warnings []string, _ error) {
	if q.Build == "" || q.Build == n.build {
		return nil, err
	}
	const remedy = "start the new program on all nodes, then submit the job again"
	both := fmt.Sprintf("node %s runs build %s, and build %s has submitted the job", n.Link.Name, n.build, q.Build)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s; %w; %s", both, err, remedy)
	case q.Fingerprint != "" && f.graph.Fingerprint() != q.Fingerprint:
		return nil, fmt.Errorf("%s: the node's plan of flow %s is %s, the submitted one is %s; %s", both,
			q.Job.GetFlow(), f.graph.Fingerprint(), q.Fingerprint, remedy)
	}
	return []string{both + ": the plans are the same, but functions may differ, and those of the node run"}, nil
}

// chooseNodes chooses the nodes of a job that is submitted, the leader first, and sets how many it is to have. This
// node must lead if another node has chosen it, or if it has the state. Otherwise a new job goes to the node that leads
// the fewest. If another node has passed a new job on, r has that node's choice, which counts its other submissions.
//
// The caller must call [placer.forget].
func (n *Node) chooseNodes(r *nodev1.Job, f builtFlow, must bool) (nodes []string, err error) {
	p, err := plan.Compile(f.graph, plan.Config{Parallelism: f.config.Parallelism})
	if err != nil {
		return nil, err
	}
	r.Width = n.width(p)

	// The job runs already, but this node could not pass the request to its leader. If this node cannot take part in
	// the job, for example because it runs another program, it says so.
	self, before, usable := n.Link.Name, n.control.State().GetJobs()[r.Name], n.usableNodes()
	for _, a := range place.Absences(&controlv1.Job{Job: before.GetJob()}, n.knownNodes()) {
		if a.Node == self && !slices.Contains(place.Names(usable), before.Job.Lead) {
			return nil, fmt.Errorf("job %s runs already, on %v, and node %s %s", r.Name, before.Job.Nodes, self,
				a.Reason)
		}
	}

	// The nodes that the job had stay, because they have its state.
	usable = place.WithFreeDisk(before, place.Connected(before, usable))
	old := before.GetJob().GetNodes()
	lost := place.Without(old, place.Names(usable))
	nodes = place.Without(old, lost)
	if must && !slices.Contains(nodes, self) {
		nodes = append(nodes, self)
	}
	more, err := n.stores.NodesWithState(before, f.config.From, nodes, place.Names(usable))
	if err != nil {
		return nil, err
	}
	next := &controlv1.Job{Job: r, Checkpoints: before.GetCheckpoints()}
	nodes = append(nodes, more...)
	if before == nil {
		nodes = place.AddProposed(next, nodes, r.Nodes, usable)
	}
	return n.placer.choose(r, usable, n.control.State, func(usable []place.Node) []string {
		nodes := place.ChooseNodes(next, nodes, usable)
		if slices.Contains(nodes, self) {
			nodes = place.LedBy(self, nodes)
		}
		if !must && before == nil {
			nodes = place.LedBy(place.ChooseLeader(nodes, usable), nodes)
		}
		return nodes
	}), nil
}

// width returns how many nodes a plan is to have: enough for all replicas of the state, and at least two, because a
// node that is left must know the latest checkpoint.
func (n *Node) width(p *plan.Plan) uint32 { return place.Width(p, max(2, 1+n.Cluster.Copies)) }

// checkFree returns an error if a flow cannot run under the job's name.
func (j *job) checkFree(flow string) error {
	before, e := j.currentRecord(), j.ledEpoch()
	switch {
	case e != nil:
		return e.errRunning()
	case before.Lead != "" && before.Lead != j.node.Link.Name && !isOver(before):
		return fmt.Errorf("job %s has just been submitted at node %s", before.Name, before.Lead)
	case before.Flow != "" && before.Flow != flow:
		return errOtherFlow(before)
	}
	return nil
}

// errOtherFlow refuses a submission because the job has another flow.
func errOtherFlow(r *nodev1.Job) error {
	return fmt.Errorf("job %s has the state of flow %s; choose another name (-name), or delete it (cancel -forget)",
		r.Name, r.Flow)
}

// errRunning refuses a submission because the job runs.
func (e *epoch) errRunning() error {
	return fmt.Errorf("job %s has been running for %v; stop it first, or choose another name (-name)", e.record().Name,
		e.job.node.clock.Wall().Sub(e.began).Round(time.Second))
}

// submission is a job that is about to begin.
type submission struct {
	record *nodev1.Job
	flow   builtFlow
	state  string  // directory of a flow that ran in one process, whose state the job takes over; "" for none
	since  *uint64 // see [nodev1.SubmitJobRequest.Since]
	// retries is the failed job that is tried again, nil if a user submits it. The job then keeps its trial.
	retries *controlv1.Job
}

// beginSubmission begins the first epoch of a submission. If the job is refused, everything is as it was before. The
// caller holds the lock.
func (j *job) beginSubmission(ctx context.Context, s submission) error {
	n, r := j.node, s.record
	if err := j.leaveEpoch(); err != nil {
		return err
	}
	if err := n.checkSubmission(ctx, r.Name, s.flow); err != nil {
		return err
	}
	syncing, cancel := n.patiently(ctx)
	defer cancel()
	if err := n.control.ReadBarrier(syncing); err != nil { // a job that is unknown here may have state
		return &noAnswerError{err.Error()}
	}

	inherited, err := inherit(ctx, n.control.State(), s)
	if err != nil {
		return err
	}

	before := n.control.State().GetJobs()[r.Name]
	if s.retries != nil && !proto.Equal(s.retries.Job, before.GetJob()) {
		return errNoLongerFailed
	}
	// Until there is a later checkpoint, a restart resumes from the one that the submission names.
	r.Since = control.LatestCheckpoint(before).GetId()
	if s.since != nil {
		r.Since = min(r.Since, *s.since)
	}
	put, moveBack := &controlv1.PutJob{Job: r}, func() error { return nil }
	switch {
	case s.state != "":
		taken, back, err := n.takeState(r, s.state)
		if err != nil {
			return err
		}
		put.Identity, put.Checkpoint, moveBack = taken.ID, taken.checkpoint(r), back
		r.Since, inherited.epoch = taken.latest, max(inherited.epoch, taken.epoch+1)
	case before == nil:
		put.Identity = cmp.Or(inherited.identity, ulid.Make().String())
	}
	if err := n.proposeEpoch(put, inherited.epoch, s.retries.GetTrial()); err != nil {
		return errors.Join(err, moveBack())
	}

	if err = j.beginCommitted(ctx, s); err == nil {
		return nil
	}
	why := n.revokeEpoch(r, before)
	if next := n.control.State().GetJobs()[r.Name]; errors.Is(why, control.ErrStale) && next != nil {
		j.log().Info("another epoch of the job has begun meanwhile", "err", err)
		proto.Reset(r)
		proto.Merge(r, next.Job)
		return nil
	}
	if why != nil {
		return fmt.Errorf("%w; other nodes may run the job all the same: %w", err, why)
	}
	err = errors.Join(err, moveBack())
	if before == nil {
		err = errors.Join(err, j.deleteFiles())
	}
	return err
}

// beginCommitted begins an epoch that is committed, once all its nodes have agreed to take part.
func (j *job) beginCommitted(ctx context.Context, s submission) error {
	if why := j.node.stores.FetchManifests(ctx, s.record.Name); why != nil {
		// If the job cannot resume without it, it asks the cluster for another leader; see actors.Epoch.ChangeLeader.
		j.log().Info("this node does not know the latest checkpoint", "err", why)
	}
	e, err := j.openEpoch(s.record, s.flow, false)
	if err != nil {
		return err
	}
	if err := e.askNodes(ctx); err != nil {
		return errors.Join(err, e.flow.Close(), j.leaveEpoch())
	}
	e.start()
	return nil
}

// proposeEpoch proposes that a job runs, and sets the number of the epoch, Job.Run. It is at least lowest, and above
// all numbers that the job has had, also before it was forgotten. The trial may be nil.
func (n *Node) proposeEpoch(put *controlv1.PutJob, lowest uint64, t *controlv1.Trial) error {
	for {
		s := n.control.State()
		put.Job.Run = max(lowest, s.GetForgotten()+1, s.GetJobs()[put.Job.Name].GetJob().GetRun()+1)
		if err := n.proposePut(put, t); !errors.Is(err, control.ErrStale) {
			return err
		}
	}
}

// proposePut proposes a record of a job. The job then has a trial, which may be nil.
func (n *Node) proposePut(put *controlv1.PutJob, t *controlv1.Trial) error {
	c := &controlv1.Command{Decision: &controlv1.Command_PutJob{PutJob: put}}
	if j := n.control.State().GetJobs()[put.Job.Name]; j != nil && t != nil {
		c.SetTrial = place.SetTrial(j, t)
	}
	return n.propose(c)
}

// revokeEpoch takes back the first epoch of a submission, because a node has refused it. The job gets back the record
// that it had before. If before is nil, the job is new, and nothing is left of it.
func (n *Node) revokeEpoch(record *nodev1.Job, before *controlv1.Job) error {
	if before == nil {
		r := outcome(record, nodev1.StopJobRequest_HOW_CANCEL, nil)
		if err := n.proposeEnd(r); err != nil {
			return err
		}
		if err := n.stores.Forget(r.Name); err != nil { // the nodes that have agreed may have sent replicas
			n.Log.Warn("something is left of a refused job", "job", r.Name, "err", err)
		}
		return n.propose(&controlv1.Command{Decision: &controlv1.Command_ForgetJob{
			ForgetJob: &controlv1.ForgetJob{Name: r.Name, Run: r.Run},
		}})
	}
	old := proto.CloneOf(before.Job)
	old.Run = record.Run // a record that does not run takes back the epoch with its number
	return n.proposePut(&controlv1.PutJob{Job: old}, before.Trial)
}

// askNodes asks each other node of the epoch to take part, all at once. It returns the first refusal.
func (e *epoch) askNodes(ctx context.Context) error {
	others := e.record().Nodes[1:]
	answers := make(chan error, len(others))
	for _, name := range others {
		e.job.node.running.Go(func() { answers <- e.askNodeFor(ctx, name, e.record(), division{nodes: 1 + len(others)}) })
	}
	var first error
	for range others {
		first = cmp.Or(first, <-answers)
	}
	switch {
	case connect.CodeOf(first) == connect.CodeUnavailable: // this is no refusal: the job can be submitted again
		return &noAnswerError{api.Plain(first).Error()}
	case first != nil:
		return api.Plain(first)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, name := range others {
		e.agreed[name] = true
	}
	return nil
}

// askNode asks another node to take part in the epoch. The node must see the same files as this one. They may have
// grown since the last time.
func (e *epoch) askNode(ctx context.Context, name string) error {
	r := e.record()
	d := division{len(r.Nodes), true}
	if !slices.Contains(r.Nodes, name) {
		d = division{nodes: max(len(r.Nodes)+1, expectedNodes(e.committed(), r.Width, e.job.node.usableNodes()))}
		cfg := e.built.config
		cfg.Parallelism = e.recordedParallelism()
		// If the parts are still too large for this node, the job needs each further one.
		d.isAdmitted = d.check(e.job, e.built.graph, cfg) != nil
	}
	return e.askNodeFor(ctx, name, r, d)
}

// askNodeFor is askNode with the record and the division that the job is about to get.
func (e *epoch) askNodeFor(ctx context.Context, name string, record *nodev1.Job, d division) (err error) {
	ctx, cancel := e.job.node.opening.WithTimeout(ctx, 3*e.job.node.timeouts.Patience)
	defer cancel()
	q := &nodev1.OpenJobRequest{
		Job: proto.CloneOf(record), Build: e.job.node.build, Fingerprint: e.fingerprint,
		Shares: uint32(d.nodes), Admitted: d.isAdmitted,
	}
	if !slices.Contains(q.Job.Nodes, name) { // it joins, or has refused before
		q.Job.Nodes = append(q.Job.Nodes, name)
	}
	if q.Connectors, err = plan.Describe(e.flow.Plan().Graph); err == nil {
		_, err = e.job.node.apiOf(name).OpenJob(ctx, q)
	}
	return err
}

// ensureJoined makes sure that another node takes part in the next attempt. The job calls it for each node before an
// attempt. Nodes that have just agreed to join the epoch are not asked again. If a node refuses, the cluster may commit
// an epoch without it.
func (e *epoch) ensureJoined(ctx context.Context, name string) error {
	e.mu.Lock()
	agreed := e.agreed[name]
	delete(e.agreed, name)
	e.mu.Unlock()
	if agreed {
		return nil
	}
	err := e.askNode(ctx, name)
	if connect.CodeOf(err) == connect.CodeFailedPrecondition {
		err = cmp.Or(e.job.node.continueWithout(e.record(), name, api.Plain(err)), err)
	}
	return api.Plain(err) // the job tries again until the node agrees or another epoch follows
}

// OpenJob has this node take part in a job that another node leads.
func (n *Node) OpenJob(ctx context.Context, q *nodev1.OpenJobRequest) (*nodev1.OpenJobResponse, error) {
	leader := api.Caller(ctx)
	if leader == "" || leader != q.GetJob().GetLead() || !slices.Contains(q.Job.Nodes, n.Link.Name) {
		return nil, connect.NewError(connect.CodePermissionDenied,
			errors.New("only the leader of a job opens it elsewhere"))
	}
	if err := checkName(q.Job.Name); err != nil {
		return nil, connect.NewError(connect.CodeInvalidArgument, err)
	}
	if err := n.awaitEpoch(ctx, q.Job.Name, q.Job.Run); err != nil {
		return nil, connect.NewError(connect.CodeUnavailable, err)
	}
	if err := n.inquest.checkRun(q.Job); err != nil {
		return nil, connect.NewError(connect.CodeUnavailable, err)
	}
	j := n.job(q.Job.Name)
	release, err := j.acquire(ctx)
	if err != nil {
		return nil, connect.NewError(connect.CodeUnavailable, err)
	}
	defer release()
	err = j.joinEpoch(q)
	if _, coded := errors.AsType[*connect.Error](err); err != nil && !coded {
		err = connect.NewError(connect.CodeFailedPrecondition, err)
	}
	return &nodev1.OpenJobResponse{}, err
}

// joinEpoch opens this node's part in an epoch, unless it is open. An error without a code is a refusal: the node
// cannot take part as it is. The caller holds the lock.
func (j *job) joinEpoch(q *nodev1.OpenJobRequest) error {
	before, self := j.currentRecord(), j.node.Link.Name
	switch {
	case j.ledEpoch() != nil:
		return connect.NewError(connect.CodeAborted,
			fmt.Errorf("node %s has not left epoch %d of job %s yet", self, before.Run, before.Name))
	case q.Job.Run < before.Run: // its leader has been unreachable, and would delete later output
		return connect.NewError(connect.CodeAborted,
			fmt.Errorf("epoch %d of job %s has been replaced by epoch %d", q.Job.Run, before.Name, before.Run))
	case q.Build != j.node.build:
		return fmt.Errorf("node %s runs another program than %s; start the same one on all nodes", self, q.Job.Lead)
	}
	if before.Run < q.Job.Run {
		j.setRecord(q.Job)
	}
	if j.host != nil && j.host.Job == hostID(q.Job.Name, q.Job.Run) {
		cfg := j.hostConfig
		cfg.Parallelism = cmp.Or(int(q.Job.Parallelism), cfg.Parallelism)
		return divisionOf(q).reserve(j, j.host.Graph(), cfg)
	}
	if err := j.openHost(q); err != nil {
		return err
	}
	j.log().Info("taking part", "lead", q.Job.Lead)
	return nil
}

// openHost opens this node's part in an epoch, if the flow and its files are the same here as on the leader.
func (j *job) openHost(q *nodev1.OpenJobRequest) error {
	n := j.node
	if err := j.leaveEpoch(); err != nil {
		return err
	}
	f, err := j.build(q.Job)
	if err != nil {
		return err
	}
	if got := f.graph.Fingerprint(); got != q.Fingerprint {
		return fmt.Errorf("node %s builds another plan (%s) than %s (%s): the flow must depend on its parameters alone",
			n.Link.Name, got, q.Job.Lead, q.Fingerprint)
	}
	describe := func() (map[string]string, error) { return plan.Describe(f.graph) }
	if err := n.compareFiles(q, describe); err != nil {
		return err
	}

	cfg := n.withCluster(q.Job, f.config)
	h, _, err := actors.NewHost(f.graph, cfg)
	if err != nil {
		return err
	}
	if err = j.checkStore(h.Store, cfg); err == nil {
		err = divisionOf(q).reserve(j, f.graph, f.config)
	}
	if err != nil {
		return errors.Join(err, h.Close())
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.host, j.joinedEpoch, j.stopReplication = h, q.Job.Run, n.stores.Replicate(h.Store, q.Job.Name, q.Job.Run)
	j.outline, j.hostConfig = outlineOf(f.graph, q.Job.Run), f.config
	return nil
}

const (
	// compareTime is how long a difference between the files of two nodes must last.
	compareTime = 3 * time.Second
	// comparePause is the time between two comparisons.
	comparePause = 200 * time.Millisecond
)

// compareFiles returns an error if sources and sinks read and write other files here than on the leader. A file that
// has grown there may look shorter here for some seconds, as on a network file system, so a difference must last.
func (n *Node) compareFiles(q *nodev1.OpenJobRequest, describe func() (map[string]string, error)) error {
	for left := compareTime; ; left -= comparePause {
		here, err := describe()
		if err == nil {
			err = plan.Compare(q.Job.Lead, q.Connectors, n.Link.Name, here)
		}
		if err == nil || left <= 0 || n.ctx.Err() != nil {
			return err
		}
		env.Wait(n.ctx, comparePause)
	}
}

// hostID returns the number by which the nodes of an epoch know its hosts. Epochs of different jobs may have the same
// number, so all 64 bits depend on the name.
func hostID(job string, epoch uint64) uint64 {
	h := fnv.New64a()
	_, _ = fmt.Fprintf(h, "%d %s", epoch, job)
	return h.Sum64()
}

// takeState gives a new job the state directory of a flow that ran in one process. The function that it returns moves
// the directory back.
func (n *Node) takeState(r *nodev1.Job, dir string) (taken ownedState, back func() error, err error) {
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(r.Directory, dir)
	}
	if n.control.State().GetJobs()[r.Name] != nil {
		return taken, nil, fmt.Errorf("take over the state in %s: job %s has state already, which an earlier "+
			"submission may have taken from there; leave -from-state out to go on from it, choose another name "+
			"(-name), or delete it (cancel -forget)", dir, r.Name)
	}
	return n.moveState(r.Name, dir)
}
