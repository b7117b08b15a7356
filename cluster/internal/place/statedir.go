package place

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// A StateDir is the state directory of a job on a node, or a replica of one.
type StateDir struct {
	Node        string
	Store       string // identity of the directory; a replica has the same
	Own         bool   // the node owns the directory, so it is no replica
	Shared      bool   // the replica is in a directory that all nodes share
	Sends       bool   // the node sends the directory to others while the job does not run
	Draining    bool   // the node hands its work to others
	Replicas    int    `json:"Copies"` // replicas that the node makes of a directory that it sends
	Checkpoints []Checkpoint
}

// Checkpoint describes a checkpoint of a state directory, which lists them with the oldest first.
type Checkpoint struct {
	ID        uint64
	Stores    []string // identities of the directories that have its state
	Completed time.Time
	Bytes     uint64 // that a restore reads
	Savepoint bool
	Label     string
	Final     bool
}

// Has reports whether the directory lists a checkpoint.
func (d StateDir) Has(checkpoint uint64) bool {
	return slices.ContainsFunc(d.Checkpoints, func(c Checkpoint) bool { return c.ID == checkpoint })
}

// IDs returns the numbers of the directory's checkpoints, the oldest first.
func (d StateDir) IDs() (all []uint64) {
	for _, c := range d.Checkpoints {
		all = append(all, c.ID)
	}
	return all
}

// NewestStateDir returns the directory with the current list of a job's checkpoints, given the number of the latest
// one. It returns nil if there is none. State directories precede replicas, because these may still list a savepoint
// that has been deleted.
func NewestStateDir(latest uint64, all []StateDir) *StateDir {
	var best *StateDir
	var bestRank []int
	for i := range all {
		d, last := &all[i], 0
		for _, c := range d.Checkpoints {
			if c.ID <= latest { // the cluster has not committed later ones
				last = int(c.ID)
			}
		}
		if rank := []int{oneIf(d.Has(latest)), oneIf(d.Own), last}; last > 0 && slices.Compare(rank, bestRank) > 0 {
			best, bestRank = d, rank
		}
	}
	return best
}

// MissingStores returns the state directories of a checkpoint that no node has as they were when it was taken. A job
// can resume from a checkpoint without missing directories.
func MissingStores(c Checkpoint, all []StateDir) (stores []string) {
	for _, store := range c.Stores {
		if !slices.ContainsFunc(all, func(d StateDir) bool { return d.Store == store && d.Has(c.ID) }) {
			stores = append(stores, store)
		}
	}
	return stores
}

// Restorable returns the checkpoints of a job from which it can resume, the oldest first. It also returns the numbers
// of the savepoints and of the latest checkpoint if they are not among them.
func Restorable(latest uint64, all []StateDir) (whole []Checkpoint, missing []uint64) {
	if listing := NewestStateDir(latest, all); listing != nil {
		for _, c := range listing.Checkpoints {
			switch {
			case c.ID > latest: // the cluster has not committed it
			case len(MissingStores(c, all)) == 0:
				whole = append(whole, c)
			case c.Savepoint && c.ID < latest:
				missing = append(missing, c.ID)
			}
		}
	}
	if latest > 0 && !slices.ContainsFunc(whole, func(c Checkpoint) bool { return c.ID == latest }) {
		missing = append(missing, latest)
	}
	return whole, missing
}

// NodesWithState returns the nodes that an epoch needs besides its own to restore a checkpoint. It chooses them from
// the usable nodes.
func NodesWithState(checkpoint uint64, all []StateDir, own, usable []string) (more []string) {
	newest := NewestStateDir(checkpoint, all)
	if newest == nil {
		return nil
	}
	for _, c := range newest.Checkpoints {
		if c.ID != checkpoint {
			continue
		}
		for _, store := range c.Stores {
			var nodes []string // usable nodes with this part of the state
			for _, d := range all {
				if d.Store == store && d.Has(checkpoint) && slices.Contains(usable, d.Node) {
					nodes = append(nodes, d.Node)
				}
			}
			takesPart := func(node string) bool { return slices.Contains(own, node) || slices.Contains(more, node) }
			if len(nodes) > 0 && !slices.ContainsFunc(nodes, takesPart) {
				more = append(more, nodes[0])
			}
		}
	}
	return more
}

// StoresToSend returns the state directories that a node sends to others while the job does not run: its own, and
// replicas whose owners have lost the original. Only one node sends each directory, and continues while it can.
func StoresToSend(node string, latest uint64, all []StateDir) (stores []string) {
	for store, d := range sendersOf(latest, all) {
		if d.Node == node {
			stores = append(stores, store)
		}
	}
	slices.Sort(stores)
	return stores
}

// CheckReplicas returns nil if each state directory of a job that does not run, with all its checkpoints and
// savepoints, is on as many nodes that stay as it should be: one, and one for each replica, as far as there are so many
// nodes.
func CheckReplicas(latest uint64, all []StateDir, nodes []Node) error {
	stay := Names(staying(nodes))
	for _, d := range all {
		if d.Draining { // the node knows that before gossip does
			stay = Without(stay, []string{d.Node})
		}
	}

	senders := sendersOf(latest, all)
	for _, store := range slices.Sorted(maps.Keys(senders)) {
		original := senders[store]
		has := len(stay) - len(Without(stay, Holders(original.Node, store, all)))
		if want := min(1+original.Replicas, len(stay)); has < want {
			return fmt.Errorf("its state in %s is on %d of the %d nodes that should keep it; node %s is to send it",
				store, has, want, original.Node)
		}
	}
	return nil
}

// Holders returns the nodes that have a state directory on their own disks, with all checkpoints that it has on the
// node that sends it.
func Holders(sender, store string, all []StateDir) (nodes []string) {
	holders := slices.DeleteFunc(slices.Clone(all), func(d StateDir) bool { return d.Store != store || d.Shared })
	var want []Checkpoint
	for _, d := range holders {
		if d.Node == sender && (d.Own || want == nil) {
			want = d.Checkpoints
		}
	}
	for _, d := range holders {
		if !slices.ContainsFunc(want, func(c Checkpoint) bool { return !d.Has(c.ID) }) {
			nodes = append(nodes, d.Node)
		}
	}
	return nodes
}

// sendersOf returns the copy from which each state directory that a job needs is sent, by its identity.
func sendersOf(latest uint64, all []StateDir) map[string]StateDir {
	newest := NewestStateDir(latest, all)
	if newest == nil {
		return nil
	}
	needed := map[string]bool{}
	for _, c := range newest.Checkpoints {
		for _, store := range c.Stores {
			needed[store] = true
		}
	}
	senders := map[string]StateDir{}
	for _, d := range all {
		if d.Shared || !needed[d.Store] && !d.Has(latest) {
			continue
		}
		if other, ok := senders[d.Store]; !ok || compareSenders(d, other, latest) > 0 {
			senders[d.Store] = d
		}
	}
	return senders
}

// compareSenders orders two copies of one state directory. The greater one is sent to other nodes. It is the one that
// has the latest checkpoint, then the owner's, and then the one that is being sent already.
func compareSenders(a, b StateDir, latest uint64) int {
	rank := func(d StateDir) []int { return []int{oneIf(d.Has(latest)), oneIf(d.Own), oneIf(d.Sends)} }
	return cmp.Or(slices.Compare(rank(a), rank(b)), cmp.Compare(b.Node, a.Node))
}
