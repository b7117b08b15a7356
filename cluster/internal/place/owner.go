package place

import (
	"cmp"
	"fmt"
	"slices"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// CheckOwner returns an error if the state directory of a node is a copy that a job must not use: another node has the
// original, or a replica has a part of the latest checkpoint that the directory lacks. The checkpoint may be nil.
func CheckOwner(node string, latest *controlv1.Checkpoint, all []StateDir) error {
	i := slices.IndexFunc(all, func(d StateDir) bool { return d.Own && d.Node == node })
	if i < 0 {
		return nil
	}
	own := all[i]
	same := slices.DeleteFunc(slices.Clone(all), func(d StateDir) bool { return d.Store != own.Store })
	for _, d := range same {
		if d.Own && compareOwners(d, own, latest) > 0 {
			return fmt.Errorf("the state directory on node %s is a copy of that on %s", node, d.Node)
		}
	}
	isNeeded := func(c Checkpoint) bool { return c.ID == latest.GetId() && slices.Contains(c.Stores, own.Store) }
	for _, d := range same {
		if newestOf(own) < latest.GetId() && slices.ContainsFunc(d.Checkpoints, isNeeded) {
			return fmt.Errorf("the state directory on node %s is an outdated copy: it lacks checkpoint %d, which its "+
				"replica on %s has", node, latest.Id, d.Node)
		}
	}
	return nil
}

// compareOwners orders two directories of one identity. The greater one is the original: it has the newer checkpoint,
// or else its node has taken part in the latest one.
func compareOwners(a, b StateDir, latest *controlv1.Checkpoint) int {
	holds := func(d StateDir) int { return oneIf(slices.Contains(latest.GetHolders(), d.Node)) }
	return cmp.Or(cmp.Compare(newestOf(a), newestOf(b)), holds(a)-holds(b), cmp.Compare(b.Node, a.Node))
}

// newestOf returns the number of a directory's newest checkpoint, 0 for none.
func newestOf(d StateDir) uint64 { return slices.Max(append(d.IDs(), 0)) }
