package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/oklog/ulid/v2"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// In earlier releases the nodes of a fixed list (-peers) had no Raft log. Each node of a job stored the job's
// record in jobs/NAME/job.json, and its part of the state in jobs/NAME/state. The first start of this release takes
// such jobs over: the node that led a job proposes it, and each node then moves its part of the
// state to where the job has it now.

const olderRecordFile = "job.json"

// readOlderJobs returns the records that an earlier release has stored, by the names of the jobs.
func (n *Node) readOlderJobs() (map[string]*nodev1.Job, error) {
	entries, err := os.ReadDir(n.jobsDir())
	if err != nil {
		return nil, err
	}
	all := map[string]*nodev1.Job{}
	for _, e := range entries {
		dir := filepath.Join(n.jobsDir(), e.Name())
		r, err := readOlderRecord(filepath.Join(dir, olderRecordFile))
		if err == nil {
			all[r.Name] = r
			continue
		}
		state := filepath.Join(dir, "state")
		if _, moved := os.Stat(state); moved == nil && !errors.Is(err, fs.ErrNotExist) {
			n.Log.Error("the record of a job cannot be read; submit the job again with the state that is left of it "+
				"(-from-state)", "state", state, "err", err)
		}
	}
	return all, nil
}

func readOlderRecord(path string) (*nodev1.Job, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	r := &nodev1.Job{}
	if err := protojson.Unmarshal(b, r); err != nil {
		return nil, err
	}
	if checkName(r.Name) != nil || len(r.Nodes) == 0 || r.Nodes[0] != r.Lead {
		return nil, errors.New("it has no name, or its leader is not among its nodes")
	}
	return r, nil
}

// olderJob returns the record of a job that this node has not taken over yet, nil if there is none.
func (n *Node) olderJob(name string) *nodev1.Job {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.olderJobs[name]
}

// checkOlderJob returns an error if a job of the name waits to be taken over. A new job would hide its state.
func (n *Node) checkOlderJob(name string) error {
	if r := n.olderJob(name); r != nil && n.control.State().GetJobs()[name] == nil {
		return fmt.Errorf("job %s of an earlier release is taken over when node %s is there, which led it; start that "+
			"node, or delete %s on all nodes", name, r.Lead, n.jobDir(name))
	}
	return nil
}

// importOlderJobs proposes the jobs that this node led in an earlier release.
func (n *Node) importOlderJobs() {
	n.mu.Lock()
	var led []*nodev1.Job
	for _, r := range n.olderJobs {
		if r.Lead == n.Link.Name {
			led = append(led, r)
		} else {
			n.Log.Info("a job of an earlier release waits for the node that led it", "job", r.Name, "node", r.Lead)
		}
	}
	n.mu.Unlock()
	for _, r := range led {
		if err := n.importOlderJob(r); err != nil {
			n.Log.Error("a job of an earlier release is not taken over", "job", r.Name, "directory", n.jobDir(r.Name),
				"err", err)
		}
	}
}

// importOlderJob proposes one of these jobs. The job keeps its nodes, since each has a part of its
// state, and sinks recognize their output by the identity of the leader's part.
func (n *Node) importOlderJob(r *nodev1.Job) error {
	j := n.job(r.Name)
	release, err := j.acquire(n.ctx)
	if err != nil {
		return err
	}
	defer release()

	known := n.control.State().GetJobs()[r.Name]
	if known == nil {
		state, err := readOwnedState(filepath.Join(n.jobDir(r.Name), "state"))
		if errors.Is(err, fs.ErrNotExist) { // it was accepted, and never began
			state.ID = ulid.Make().String()
		} else if err != nil {
			return err
		}
		put := &controlv1.PutJob{Job: proto.CloneOf(r), Identity: state.ID, Checkpoint: state.checkpoint(r)}
		if put.Checkpoint != nil {
			put.Checkpoint.Holders = r.Nodes
		}
		if err := n.proposeEpoch(put, 0, nil); err != nil {
			return err
		}
		n.Log.Info("has taken over a job of an earlier release", "job", r.Name, "checkpoint", state.latest)
		known = n.control.State().GetJobs()[r.Name]
	}
	if !proto.Equal(known.GetJob().GetSubmitted(), r.Submitted) {
		return errors.New("another job of the name has been submitted since; delete the directory, or submit the job " +
			"under another name with the state that is there (-from-state)")
	}
	n.stateDir(r.Name, known.Identity) // which moves the state there
	return nil
}

// takeOlderState moves the state that an earlier release has stored for a job, if there is any. Jobs that are submitted
// again keep their nodes until all parts of their state have been found, so the time of submission tells whether the
// cluster speaks of the same job.
func (n *Node) takeOlderState(name, identity, to string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	r, committed := n.olderJobs[name], n.control.State().GetJobs()[name]
	if r == nil || committed.GetIdentity() != identity || !proto.Equal(committed.Job.Submitted, r.Submitted) {
		return
	}
	err := os.Rename(filepath.Join(n.jobDir(name), "state"), to)
	if err == nil || errors.Is(err, fs.ErrNotExist) { // it has been moved before, or there is none
		err = os.Remove(filepath.Join(n.jobDir(name), olderRecordFile))
	}
	if err != nil {
		n.Log.Error("the state of a job of an earlier release stays where it is", "job", name, "err", err)
		return
	}
	delete(n.olderJobs, name)
}
