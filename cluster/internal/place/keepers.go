package place

import (
	"hash/fnv"
	"slices"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// ChooseKeepers returns, for each part of a job's state, the candidates that keep its replicas, at most copies of them.
// A part is given by its owner, which may occur once for each part that it has. The candidates are sorted by name.
//
// Each part has a replica outside its owner's zone, if there is another zone. Further replicas go to further zones as
// long as nodes there have less than their share. Otherwise the node with the fewest replicas so far gets the next one.
// All nodes compute the same result, so they need not tell each other what they have chosen.
func ChooseKeepers(parts, candidates []Node, copies int) [][]string {
	return chooseKeepers(parts, candidates, copies, orderOf(candidates))
}

func chooseKeepers(parts, candidates []Node, copies int, order keeperOrder) [][]string {
	keepers, k := make([][]string, len(parts)), keeping{candidates, order, map[string]int{}, len(parts) * copies}
	for range copies {
		for i, owner := range parts {
			if name := k.best(owner, keepers[i]); name != "" {
				keepers[i] = append(keepers[i], name)
				k.kept[name]++
			}
		}
	}
	return keepers
}

// keeping counts the replicas that some candidates have got.
type keeping struct {
	candidates []Node
	order      keeperOrder
	kept       map[string]int
	replicas   int // in the end
}

// best returns the candidate for another replica of the owner's state, or "". Those in taken have one.
func (k keeping) best(owner Node, taken []string) (name string) {
	zones := map[string]bool{owner.Zone: true} // that have the state
	for _, n := range k.candidates {
		if slices.Contains(taken, n.Name) {
			zones[n.Zone] = true
		}
	}
	var best [4]int
	for i, n := range k.candidates {
		if n.Name == owner.Name || slices.Contains(taken, n.Name) {
			continue
		}
		kept := k.kept[n.Name]
		isWelcome := !zones[n.Zone] && kept*len(k.candidates) < k.replicas
		rank := [4]int{oneIf(len(zones) == 1 && zones[n.Zone]), oneIf(!isWelcome), kept, k.order(owner, i)}
		if name == "" || slices.Compare(rank[:], best[:]) < 0 {
			name, best = n.Name, rank
		}
	}
	return name
}

// A keeperOrder ranks the candidate with an index for an owner, the lowest first.
type keeperOrder func(owner Node, candidate int) int

// orderOf returns the order that decides between equal candidates. A replica that moves is sent whole, so few should
// move when a node comes or goes. In one zone the next node by name does that, and is even. Across zones all owners of
// a zone would want the same node, and each would push the next one on; so there each has an order of its own, as in
// rendezvous hashing.
func orderOf(candidates []Node) keeperOrder {
	if !slices.ContainsFunc(candidates, func(n Node) bool { return n.Zone != candidates[0].Zone }) {
		return func(owner Node, i int) int { return i + len(candidates)*oneIf(candidates[i].Name < owner.Name) }
	}
	hashes := make([]uint64, len(candidates))
	for i, n := range candidates {
		hashes[i] = hashOf(n.Name)
	}
	return func(owner Node, i int) int { return mix(hashOf(owner.Name), hashes[i]) }
}

// mix returns the rank of a candidate for a chooser, given the hashes of their names.
func mix(chooser, candidate uint64) int {
	h := (chooser*0x9e3779b97f4a7c15 ^ candidate) * 0xbf58476d1ce4e5b9
	return int((h ^ h>>29) * 0x94d049bb133111eb >> 33)
}

func hashOf(name string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(name))
	return h.Sum64()
}

// Targets are the nodes to which one owner may send the replicas of its state.
type Targets struct {
	Job    string
	Owner  Node
	Parts  []Node   // the owners of all parts of the job's state
	Groups [][]Node // see [ReplicaNodes]
	Copies int
}

// TargetsOf returns the targets of an owner of a job's state, among nodes that are sorted by name. A nil job has none.
func TargetsOf(owner string, j *controlv1.Job, all []Node, copies int, idle bool) Targets {
	t := Targets{Owner: Node{Name: owner}, Copies: copies}
	if j == nil {
		return t
	}
	t.Job = j.Job.Name
	for _, n := range all {
		if n.Name == owner {
			t.Owner = n
		}
		if slices.Contains(j.Job.Nodes, n.Name) {
			t.Parts = append(t.Parts, n)
		}
	}
	t.Groups = ReplicaNodes(j, all, idle)
	return t
}

// ReplicaNodes returns the nodes that should have the replicas of a job's state, in groups from the best to the worst.
// Nodes of the job are best, because after a loss the remaining nodes then have all of the state. The nodes
// that may have to run the job next come before them.
func ReplicaNodes(j *controlv1.Job, all []Node, idle bool) (groups [][]Node) {
	var own, others, draining []Node
	for _, n := range all {
		switch {
		case n.Draining:
			draining = append(draining, n)
		case slices.Contains(j.Job.Nodes, n.Name):
			own = append(own, n)
		default:
			others = append(others, n)
		}
	}
	if idle { // its nodes may be gone for good
		return [][]Node{own, others, draining}
	}
	next := Successors(j, all)
	if IsOnTrial(j) {
		next = withBuild(all, j.Trial.OldBuild)
	}
	if len(next) == 0 && len(own) > 1 && len(draining) == 0 {
		return [][]Node{own}
	}
	return [][]Node{next, own, others, draining}
}

// Wanted returns the nodes that should have the owner's replicas: its share of [ChooseKeepers] in the best group, and
// in the next ones if that has too few nodes.
func (t Targets) Wanted() (names []string) {
	parts := t.Parts
	own := slices.IndexFunc(parts, func(n Node) bool { return n.Name == t.Owner.Name })
	if own < 0 {
		own, parts = len(parts), append(slices.Clone(parts), t.Owner)
	}
	for _, group := range t.Groups {
		if len(names) < t.Copies {
			free := slices.DeleteFunc(slices.Clone(group), func(n Node) bool { return slices.Contains(names, n.Name) })
			names = append(names, chooseKeepers(parts, free, t.Copies-len(names), t.order(free))[own]...)
		}
	}
	return names
}

// order returns the order of some candidates. If they run another program and the job needs only some of them, it
// depends on the job's name. Otherwise all jobs would send their replicas to the same new nodes, and follow them there.
func (t Targets) order(candidates []Node) keeperOrder {
	hasSameBuild := func(n Node) bool { return n.Build == t.Owner.Build }
	if len(candidates) <= len(t.Parts) || slices.ContainsFunc(candidates, hasSameBuild) {
		return orderOf(candidates)
	}
	return func(_ Node, i int) int { return mix(hashOf(t.Job), hashOf(candidates[i].Name)) }
}

// Next returns the node that gets another replica, and reports whether there is one. The nodes in taken have a replica
// already. The last attempt has failed on the node failed, which gets the next one only if its group has no other.
func (t Targets) Next(taken []string, failed string) (Node, bool) {
	wanted, avoided := t.Wanted(), append(slices.Clone(taken), failed)
	for _, group := range t.Groups {
		names := Names(group)
		others := slices.DeleteFunc(slices.Clone(group), func(n Node) bool { return n.Name == failed })
		spare := keeping{candidates: others, order: t.order(others), replicas: 1}.best(t.Owner, taken)
		for _, name := range append(Without(wanted, avoided), spare, failed) {
			if i := slices.Index(names, name); i >= 0 && name != t.Owner.Name && !slices.Contains(taken, name) {
				return group[i], true
			}
		}
	}
	return Node{}, false
}

// MustMove reports whether the replica on the node taken[i] has to move, because a better group has a node without a
// replica.
func (t Targets) MustMove(taken []string, i int) bool {
	for _, group := range t.Groups {
		names := Without(Names(group), []string{t.Owner.Name})
		if slices.Contains(names, taken[i]) {
			return false
		}
		if len(Without(names, taken)) > 0 {
			return true
		}
	}
	return false
}

// ShouldMove reports whether the replica on the node taken[i] is not where [Targets.Wanted] has it.
func (t Targets) ShouldMove(taken []string, i int) bool {
	wanted := t.Wanted()
	return !slices.Contains(wanted, taken[i]) && len(Without(wanted, taken)) > 0
}

// IsExposed reports whether the replicas on some nodes would be lost with the owner's zone, though [Targets.Wanted] has
// a node in another one.
func (t Targets) IsExposed(keepers []string) bool {
	outside := Names(slices.DeleteFunc(slices.Concat(t.Groups...), func(n Node) bool { return n.Zone == t.Owner.Zone }))
	isOutside := func(name string) bool { return slices.Contains(outside, name) }
	return len(outside) > 0 && !slices.ContainsFunc(keepers, isOutside) && slices.ContainsFunc(t.Wanted(), isOutside)
}
