package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/internal/crash"
	"github.com/flyball-stream/flyball/cluster/internal/member"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// This file keeps jobs that end processes from running. Package place has the rules, in its suspect.go.
//
// A process learns how its predecessor has died before it runs any job, and says in its gossip whether it knows of
// deaths. Each other node then asks it once. So the evidence outlives any number of deaths, and needs no quorum. Each
// node judges for itself: it neither leads nor hosts a job that is held or guilty, and proposes that the guilty fail.

var (
	foundDeath = failpoint.New("node.death")
	heardDeath = failpoint.New("node.death-heard")
	heldJob    = failpoint.New("node.job-held")
	guiltyJob  = failpoint.New("node.job-guilty")
)

const (
	// beatPeriod is the time between two signs of life, and between two looks at the evidence.
	beatPeriod = time.Second
	// deathsService is the service by which a node sends the deaths that it knows, in at most maxDeathsBytes.
	deathsService  = "deaths"
	maxDeathsBytes = 64 << 20
)

// An inquest is a node's part in finding jobs that end processes.
type inquest struct {
	node        *Node
	recorder    *crash.Recorder
	stopCapture func()
	hasNews     bool // the process has begun with deaths that others may not know

	mu       sync.Mutex // is held briefly, and comes after all other locks but that of the cluster's state
	deaths   []place.Death
	suspects map[place.Submission]place.Suspicion
	asked    map[string]int64 // by node, the start of the process that is being asked or has answered
	holds    map[string]hold  // by job
}

// A hold is the wait of an epoch that this node is to lead.
type hold struct {
	epoch uint64
	since time.Time
}

// begin finds out how the process before has ended, and begins the record of this one. A node works without a record.
func (q *inquest) begin(n *Node) {
	q.node, q.asked, q.holds, q.stopCapture = n, map[string]int64{}, map[string]hold{}, func() {}
	q.recorder = crash.NewRecorder(filepath.Join(n.Dir, "crash"),
		crash.Process{Node: n.Link.Name, Started: n.started.UnixNano(), Build: n.build})
	known, own, err := q.recorder.Begin(n.clock.Wall())
	q.deaths = known
	q.hasNews = slices.ContainsFunc(known, func(d place.Death) bool { return d.Build == n.build })
	if own != nil {
		foundDeath.Hit()
		var jobs []string
		for _, v := range own.Visits {
			jobs = append(jobs, v.Job)
		}
		n.Log.Warn("the process before this one has died", "at", own.At, "how", own.Describe(), "jobs", jobs)
	}
	if n.OwnsProcess {
		stop, why := q.recorder.Capture()
		err = errors.Join(err, why)
		if why == nil {
			q.stopCapture = stop
		}
	}
	if err != nil {
		n.Log.Warn("a job that crashes nodes may be found late", "err", err)
	}
}

// close records that the node has closed.
func (q *inquest) close() {
	q.stopCapture()
	if err := q.recorder.Close(); err != nil {
		q.node.Log.Warn("the next process will take the end of this one for a crash", "err", err)
	}
}

// start runs the inquest in the background until the node closes. The network is not served yet.
func (q *inquest) start() {
	n, l := q.node, q.node.network.Listen(deathsService)
	q.judge()
	context.AfterFunc(n.ctx, func() { _ = l.Close() })
	n.running.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			n.running.Go(func() { q.tell(conn) })
		}
	})
	n.running.Go(q.beat)
	n.running.Go(func() {
		for n.ctx.Err() == nil {
			_, nextRound := n.placement()
			q.askMembers()
			q.failGuilty()
			select {
			case <-nextRound:
			case <-n.ctx.Done():
			}
		}
	})
}

// beat gives signs of life and judges the jobs anew, until the node closes.
func (q *inquest) beat() {
	n := q.node
	for hasFailed := false; n.ctx.Err() == nil; env.Wait(n.ctx, beatPeriod) {
		q.judge()
		err := q.recorder.Beat(n.clock.Wall(), q.runs)
		if err != nil && !hasFailed {
			n.Log.Warn("a job that crashes this process would not be found", "err", err)
		}
		hasFailed = err != nil
	}
}

// runs reports whether a job runs here, or is about to. A host of an epoch that has been replaced only waits.
func (q *inquest) runs(s place.Submission) bool {
	n := q.node
	n.mu.Lock()
	j := n.jobs[s.Job]
	n.mu.Unlock()
	if j == nil {
		return false
	}
	current := n.control.State().GetJobs()[s.Job].GetJob().GetRun()
	j.mu.Lock()
	defer j.mu.Unlock()
	hasPart := j.epoch != nil || j.host != nil && j.joinedEpoch >= current
	return place.SubmissionOf(j.record) == s && (hasPart || len(j.lock) > 0)
}

// visit calls f, which runs code of a job, so that a death meanwhile or while the job runs counts against it. It
// refuses a guilty job.
func (q *inquest) visit(r *nodev1.Job, f func() error) error {
	n, s := q.node, q.suspicion(r)
	if s.Guilty {
		return errors.New(s.Cause())
	}
	leave, err := q.recorder.Enter(place.Visit{
		Submission: place.SubmissionOf(r), Epoch: r.Run, Held: s.Hold,
		Checkpoints: place.CheckpointsOf(n.control.State().GetJobs()[r.Name]),
	}, n.clock.Wall())
	if err != nil {
		n.Log.Debug("a crash would not count against a job", "job", r.Name, "err", err) // beat warns
	}
	defer leave()
	crash.Do(r.Name, func() { err = f() })
	return err
}

// tell sends the deaths to another node.
func (q *inquest) tell(conn net.Conn) {
	defer q.limit(conn)()
	q.mu.Lock()
	deaths := q.deaths
	q.mu.Unlock()
	_ = json.NewEncoder(conn).Encode(deaths) // the other node asks again
}

// limit closes a connection when it takes too long, the node closes, or done is called.
func (q *inquest) limit(conn net.Conn) (done func()) {
	ctx, cancel := q.node.patiently(q.node.ctx)
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	return cancel
}

// askMembers asks each process that knows of deaths, unless it has answered.
func (q *inquest) askMembers() {
	n := q.node
	members := n.members.Nodes()
	q.mu.Lock()
	defer q.mu.Unlock()
	maps.DeleteFunc(q.asked, func(name string, _ int64) bool {
		return !slices.ContainsFunc(members, func(m member.Node) bool { return m.Name == name })
	})
	for _, m := range members {
		if !m.Deaths || m.Name == n.Link.Name || q.asked[m.Name] == m.Started {
			continue
		}
		q.asked[m.Name] = m.Started
		n.running.Go(func() {
			if err := q.ask(m); err != nil {
				n.Log.Debug("a node has not reported the crashes that it knows of", "node", m.Name, "err", err)
				env.Wait(n.ctx, beatPeriod)
				q.mu.Lock()
				defer q.mu.Unlock()
				delete(q.asked, m.Name)
			}
		})
	}
}

// ask adds the deaths that another node knows.
func (q *inquest) ask(m member.Node) error {
	n := q.node
	ctx, cancel := n.patiently(n.ctx)
	defer cancel()
	conn, err := n.dialer(deathsService)(ctx, m.Address)
	if err != nil {
		return err
	}
	defer q.limit(conn)()
	var heard []place.Death
	if err := json.NewDecoder(io.LimitReader(conn, maxDeathsBytes)).Decode(&heard); err != nil {
		return err
	}

	heardDeath.Hit()
	q.mu.Lock()
	q.deaths = place.MergeDeaths(q.deaths, heard)
	deaths := q.deaths
	q.mu.Unlock()
	q.judge()
	n.wakeFollower()
	return q.recorder.Keep(deaths)
}

// judge finds the suspects, from the deaths and the latest checkpoints.
func (q *inquest) judge() {
	n := q.node
	q.mu.Lock()
	defer q.mu.Unlock()
	jobs := n.control.State().GetJobs()
	q.suspects = place.Suspects(q.deaths, jobs, n.build, n.clock.Wall())
	maps.DeleteFunc(q.holds, func(job string, _ hold) bool { return jobs[job] == nil })
}

// suspicion returns what the deaths say about a job. A suspect may have been cleared by a checkpoint just now.
func (q *inquest) suspicion(r *nodev1.Job) place.Suspicion {
	lookUp := func() (s place.Suspicion, ok bool) {
		q.mu.Lock()
		defer q.mu.Unlock()
		s, ok = q.suspects[place.SubmissionOf(r)]
		return s, ok
	}
	if _, ok := lookUp(); ok {
		q.judge()
	}
	s, _ := lookUp()
	return s
}

// checkLead returns an error while this node must not begin to lead an epoch. The hold of the epoch begins with the
// first call. A job that is handed over runs already.
func (q *inquest) checkLead(r *nodev1.Job) error {
	s := q.suspicion(r)
	if s.Hold == 0 || r.HandedOver == r.Run && q.node.job(r.Name).currentStore() != nil {
		return q.check(s, time.Time{})
	}
	q.mu.Lock()
	h := q.holds[r.Name]
	isNew := h.epoch != r.Run
	if isNew {
		h = hold{r.Run, q.node.clock.Wall()}
		q.holds[r.Name] = h
	}
	q.mu.Unlock()
	if isNew {
		heldJob.Hit()
		q.node.job(r.Name).log().Warn("the job is " + s.Cause())
		time.AfterFunc(s.Hold, q.node.wakeFollower)
	}
	return q.check(s, h.since)
}

// configure defers the checkpoints of a suspect that begins now, for its probation.
func (q *inquest) configure(r *nodev1.Job, cfg *actors.Epoch) {
	if probation := q.suspicion(r).Probation(); probation > 0 {
		clock, other := q.node.clock, cfg.Defers
		end := clock.Wall().Add(probation)
		cfg.Defers = func() bool { return clock.Wall().Before(end) || other != nil && other() }
	}
}

// checkRun returns an error while this node must not run code of a job that it does not lead. The leader has held the
// epoch, unless that has outlived the process before this one.
func (q *inquest) checkRun(r *nodev1.Job) error { return q.check(q.suspicion(r), q.node.started) }

// check returns an error for a job that is guilty, or whose hold has not passed since a time.
func (q *inquest) check(s place.Suspicion, since time.Time) error {
	if s.Guilty || q.node.clock.Wall().Sub(since) < s.Hold {
		return errors.New(s.Cause())
	}
	return nil
}

// describe returns a copy of the record of a job of which this node leads no epoch now. It shows a hold if the node is
// to lead one. Others cannot tell, because a job that runs may stay a suspect.
func (q *inquest) describe(r *nodev1.Job) *nodev1.Job {
	r = proto.CloneOf(r)
	if s := q.suspicion(r); !isOver(r) && s.Deaths > 0 && r.Lead == q.node.Link.Name {
		r.State, r.Reason = nodev1.Job_STATE_WAITING, s.Cause()
	}
	return r
}

// failGuilty proposes that the guilty jobs of this node fail. After an error, the next round does so again.
func (q *inquest) failGuilty() {
	n := q.node
	q.mu.Lock()
	suspects := q.suspects
	q.mu.Unlock()
	for submission, s := range suspects {
		r := n.control.State().GetJobs()[submission.Job].GetJob()
		if !s.Guilty || r == nil || isOver(r) || place.SubmissionOf(r) != submission ||
			!slices.Contains(r.Nodes, n.Link.Name) || n.checkCaughtUp() != nil {
			continue
		}
		r = proto.CloneOf(r)
		r.State, r.Build, r.Ended = nodev1.Job_STATE_FAILED, n.build, timestamppb.New(n.clock.Wall())
		r.Reason, r.Summary = s.Cause()+"; "+s.Remedy(), fmt.Sprintf("job %s failed", r.Name)
		r.Failure = &nodev1.Failure{Kind: place.EndsProcesses, Cause: s.Cause(), Remedy: s.Remedy(), At: s.Last.Line}
		if err := n.propose(n.rollout.failTrial(r, endCommand(r))); err != nil {
			n.Log.Info("a job that crashes nodes has not been marked as failed yet", "job", r.Name, "err", err)
			continue
		}
		guiltyJob.Hit()
		n.job(r.Name).logOutcome(r)
	}
}
