package node

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/spill"
	"github.com/flyball-stream/flyball/cluster/internal/history"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// historyPrefix and the identity of a job name its history. So a job does not inherit that of a forgotten one.
const historyPrefix = "history-"

// openHistory returns this node's part of the job's history.
func (j *job) openHistory() *history.Store {
	n, name := j.node, j.currentRecord().Name
	identity, log := n.control.State().GetJobs()[name].GetIdentity(), j.log()
	if identity == "" { // the job has just been forgotten
		return history.Open(history.Config{Node: n.Link.Name})
	}
	dir := filepath.Join(n.jobDir(name), historyPrefix+identity)

	j.mu.Lock()
	j.usedAt = n.clock.Wall()
	s, outdated := j.history, (*history.Store)(nil)
	if s == nil || s.Dir != dir {
		outdated, s = s, history.Open(history.Config{
			Dir: dir, MakeParent: true, Node: n.Link.Name, Log: log,
			Earlier:   filepath.Join(n.jobDir(name), "state-"+identity, snapshot.HistoryDir), // of -from-state
			FreeBytes: func(string) int64 { return spill.FreeBytes(n.Dir) },
		})
		j.history = s
	}
	j.mu.Unlock()
	if outdated != nil {
		outdated.Close()
	}
	return s
}

// closeHistory writes the rest of the job's history.
func (j *job) closeHistory() {
	j.mu.Lock()
	s := j.history
	j.history = nil
	j.mu.Unlock()
	if s != nil {
		s.Close()
	}
}

// histories is a node as an [api.Histories].
type histories struct{ n *Node }

// History returns the history of a job on all nodes.
func (h histories) History(ctx context.Context, name string) (history.Whole, error) {
	n := h.n
	if n.control.State().GetJobs()[name] == nil { // a job that this node knows has a history also without a quorum
		if _, err := n.findJob(ctx, name); err != nil {
			return history.Whole{}, err
		}
	}
	if err := n.ctx.Err(); err != nil {
		return history.Whole{}, err
	}
	w := history.Whole{Own: n.job(name).openHistory()}
	identity := n.control.State().GetJobs()[name].GetIdentity()
	w.HasOriginal = func(ctx context.Context, c history.Copy) bool {
		return copyService{n}.hasOriginal(ctx, identity, c)
	}
	w.Others, w.Absent = n.otherHistories()
	return w, nil
}

// JobsOn returns the names of the jobs that run on a node.
func (h histories) JobsOn(node string) (names []string) {
	for name, j := range h.n.control.State().GetJobs() {
		if !isOver(j.Job) && slices.Contains(j.Job.Nodes, node) {
			names = append(names, name)
		}
	}
	return names
}

// otherHistories returns the other nodes. Any of them may have led a job, or recorded an action.
func (n *Node) otherHistories() (others map[string]history.Part, absent []string) {
	others = map[string]history.Part{}
	for _, other := range n.knownNodes() {
		switch {
		case other.Name == n.Link.Name:
		case other.Lost != "":
			absent = append(absent, other.Name)
		default:
			others[other.Name] = n.apiOf(other.Name)
		}
	}
	slices.Sort(absent)
	return others, absent
}

// startRecording begins the epoch's stretch of the history.
func (e *epoch) startRecording() {
	n, r := e.job.node, e.record()
	l := history.Lead{
		Status: func() *nodev1.Status { return e.status(false) }, Build: n.build, Run: r.Run,
		TakesOver: r.HandedOver == r.Run, IsResting: e.flow.IsResting,
	}
	l.Others, _ = n.otherHistories()
	if e.resumes && !l.TakesOver {
		l.Restart = cmp.Or(r.Reason, "another epoch has begun")
	}
	e.recorder.Start(l)
	e.stopCopying = startCopying(e)
}

// stopRecording ends the epoch's stretch of the history, after its flow has ended with err.
func (e *epoch) stopRecording(err error) {
	e.mu.Lock()
	how, goesOn := e.how, e.superseded || e.next != nil
	defer e.stopCopying(!e.superseded && how != nodev1.StopJobRequest_HOW_FORGET)
	e.mu.Unlock()

	n, unasked := e.job.node, how == nodev1.StopJobRequest_HOW_UNSPECIFIED
	switch r := outcome(e.record(), how, err); {
	case errors.Is(err, actors.ErrHandedOver):
		e.recorder.Stop("handed over to another node", nil)
	case unasked && goesOn:
		e.recorder.Stop("ended for the next epoch", nil)
	case unasked && n.ctx.Err() != nil:
		e.recorder.Stop("stopped, because node "+n.Link.Name+" closes", nil)
	case r.State == nodev1.Job_STATE_FAILED:
		e.recorder.Stop(report.StateOf(r), err)
	default:
		e.recorder.Stop(report.StateOf(r), nil)
	}
}

// logTime is how long another node may take to send its entries.
const logTime = 5 * time.Second

// ReadLogs returns the log entries of all nodes of a job, the oldest first.
func (n *Node) ReadLogs(ctx context.Context, q *nodev1.ReadLogsRequest) (*nodev1.ReadLogsResponse, error) {
	j, err := n.findJob(ctx, q.GetName())
	if err != nil {
		return nil, err
	}
	a := &nodev1.ReadLogsResponse{Read: maps.Clone(q.Read)}
	if a.Read == nil {
		a.Read = map[string]uint64{}
	}
	a.Entries, a.Read[n.Link.Name] = j.journal.Since(q.Read[n.Link.Name])
	if q.Own {
		return a, nil
	}

	for _, name := range j.currentRecord().Nodes {
		if name == n.Link.Name {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, logTime)
		more, err := n.apiOf(name).ReadLogs(ctx, &nodev1.ReadLogsRequest{Name: q.Name, Read: q.Read, Own: true})
		cancel()
		if err == nil { // otherwise the next request gets these entries
			a.Entries, a.Read[name] = append(a.Entries, more.Entries...), more.Read[name]
		}
	}
	slices.SortStableFunc(a.Entries, func(a, b *nodev1.LogEntry) int {
		return a.Time.AsTime().Compare(b.Time.AsTime())
	})
	return a, nil
}
