package stores

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// Reasons why a checkpoint cannot be restored.
var (
	// ErrAbsent says that unreachable nodes may have the missing part.
	ErrAbsent = errors.New("not whole on the nodes that are there")
	// ErrOtherProgram says that the missing part is on nodes that cannot run the job with this one.
	ErrOtherProgram = errors.New("on nodes that run another program")
	// ErrLost says that no node has it.
	ErrLost = errors.New("lost")
)

// A view has the nodes of the cluster as one of them sees them at one moment.
type view struct {
	build     string // of that node
	reachable []place.Node
	met       []string // names of all other nodes that it has met
}

// usable returns the nodes that can be reached and run this node's program.
func (v view) usable() []place.Node {
	return slices.DeleteFunc(slices.Clone(v.reachable), func(n place.Node) bool { return n.Build != v.build })
}

// absent returns the unreachable nodes that may have state of a job: those on which it ran, and all others that this
// node has met.
func (v view) absent(j *controlv1.Job) []string {
	known := slices.Concat(j.GetJob().GetNodes(), v.met)
	for _, checkpoint := range j.GetCheckpoints() {
		known = append(known, checkpoint.Holders...)
	}
	slices.Sort(known)
	return place.Without(slices.Compact(known), place.Names(v.reachable))
}

// checkRestorable decides for [Manager.CheckRestorable].
func (v view) checkRestorable(j *controlv1.Job, from uint64, all []place.StateDir) error {
	latest := control.LatestCheckpoint(j).GetId()
	if latest == 0 {
		return nil
	}
	wanted, name, usable := cmp.Or(from, latest), j.Job.Name, v.usable()
	whole, savepoints := wholeCheckpoints(latest, onNodes(all, usable))
	if slices.Contains(whole, wanted) {
		return nil
	}

	if elsewhere, _ := wholeCheckpoints(latest, onNodes(all, v.reachable)); slices.Contains(elsewhere, wanted) {
		return fmt.Errorf("a part of checkpoint %d of job %s is %w than %v; start the same one on all nodes", wanted,
			name, ErrOtherProgram, place.Names(usable))
	}
	if listing := place.NewestStateDir(latest, all); wanted != latest && listing != nil && !listing.Has(from) {
		return fmt.Errorf("job %s has no checkpoint %d; it has %v", name, from, listing.IDs())
	}
	goBack := ""
	if len(savepoints) > 0 {
		goBack = fmt.Sprintf("roll back to a savepoint (submit with -from %s), or ", strings.Join(savepoints, " or "))
	}
	if absent := v.absent(j); len(absent) > 0 {
		return fmt.Errorf("checkpoint %d of job %s is %w; %sstart %s, which may have the rest", wanted, name, ErrAbsent,
			goBack, strings.Join(absent, ", "))
	}
	return fmt.Errorf("checkpoint %d of job %s is %w: no node has all of its state; %sput back a backup of the nodes' "+
		"directories; or, after cancel -forget, begin from an exported savepoint (checkpoints import) or from the "+
		"start", wanted, name, ErrLost, goBack)
}

// onNodes returns the state directories that are on some nodes.
func onNodes(all []place.StateDir, nodes []place.Node) []place.StateDir {
	names := place.Names(nodes)
	return slices.DeleteFunc(slices.Clone(all), func(d place.StateDir) bool { return !slices.Contains(names, d.Node) })
}

// wholeCheckpoints returns the checkpoints whose state is all in some directories, and the savepoints among them as
// strings.
func wholeCheckpoints(latest uint64, some []place.StateDir) (ids []uint64, savepoints []string) {
	listing := place.NewestStateDir(latest, some)
	if listing == nil {
		return nil, nil
	}
	for _, c := range listing.Checkpoints {
		if len(place.MissingStores(c, some)) > 0 {
			continue
		}
		ids = append(ids, c.ID)
		if c.Savepoint {
			savepoints = append(savepoints, fmt.Sprint(c.ID))
		}
	}
	return ids, savepoints
}
