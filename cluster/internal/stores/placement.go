package stores

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// IsIdle reports whether a job has state and does not run.
func IsIdle(j *controlv1.Job) bool {
	return j.GetJob().GetState() > nodev1.Job_STATE_WAITING && control.LatestCheckpoint(j) != nil
}

// idleJobs returns the names of the idle jobs, sorted.
func idleJobs(state *controlv1.State) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(state.GetJobs())), func(name string) bool {
		return !IsIdle(state.Jobs[name])
	})
}

// idleKey returns a string that changes when a comparison of idle jobs is due. It contains these jobs and the
// processes of all nodes. It is empty if there is no idle job.
func idleKey(state *controlv1.State, nodes []place.Node) string {
	var b strings.Builder
	for _, name := range idleJobs(state) {
		b.WriteString(jobKey(state.Jobs[name]))
	}
	if b.Len() == 0 {
		return ""
	}
	return b.String() + nodesKey(nodes)
}

func jobKey(j *controlv1.Job) string { return fmt.Sprintln(j.Identity, j.Job.Run) }

func nodesKey(nodes []place.Node) string {
	var b strings.Builder
	for _, node := range nodes {
		fmt.Fprintln(&b, node.Name, node.Started, node.Draining)
	}
	return b.String()
}

// A comparison has the answers of all nodes about the state of the idle jobs.
type comparison struct {
	self, build string
	nodes       []place.Node                // that may keep the state
	dirs        map[string][]place.StateDir // by the name of the job
	silent      map[string]error            // the nodes that have not answered, with the reasons
}

// checkAnswers returns an error if a node with this node's program has not answered. Others may be unable to.
func (c comparison) checkAnswers() (err error) {
	for _, node := range c.nodes {
		if node.Build == c.build {
			err = errors.Join(err, c.silent[node.Name])
		}
	}
	return err
}

// judge returns the state directories of an idle job that this node must send, and an error if some directory lacks
// replicas that the nodes which have answered can keep.
func (c comparison) judge(j *controlv1.Job) (send []string, err error) {
	latest, all := control.LatestCheckpoint(j).GetId(), c.dirs[j.Job.Name]
	answered := slices.DeleteFunc(slices.Clone(c.nodes), func(n place.Node) bool { return c.silent[n.Name] != nil })
	if why := place.CheckReplicas(latest, all, answered); why != nil {
		err = fmt.Errorf("job %s does not run, and %w", j.Job.Name, why)
	}
	return slices.DeleteFunc(place.StoresToSend(c.self, latest, all), func(store string) bool {
		return c.mayBeOutdated(store, latest, all)
	}), err
}

// mayBeOutdated reports whether this node must not begin to send a state directory yet, because that lacks the latest
// checkpoint and others have not answered. A node from an old disk image would overwrite their newer replicas.
func (c comparison) mayBeOutdated(store string, latest uint64, all []place.StateDir) bool {
	return (len(c.silent) > 0 || len(c.nodes) == 1) && !slices.ContainsFunc(all, func(d place.StateDir) bool {
		return d.Node == c.self && d.Store == store && (d.Sends || d.Has(latest))
	})
}

// hasLostReplica reports whether a replica of a state directory is gone, though its sender has seen no error. A sender
// without work does not notice that a node has lost its replica, and a machine without power does not end its
// connections. The nodes in complete had a complete replica before they were asked; targets has all current ones.
func (c comparison) hasLostReplica(job, store string, complete []string, targets []target) bool {
	lacking := place.Without(complete, place.Holders(c.self, store, c.dirs[job]))
	if slices.ContainsFunc(lacking, func(name string) bool { return c.silent[name] == nil }) {
		return true
	}
	return slices.ContainsFunc(targets, func(to target) bool {
		isTarget := func(n place.Node) bool { return to == target{n.Name, n.Started} }
		return to.node != "" && !slices.ContainsFunc(c.nodes, isTarget)
	})
}
