package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/member"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/link"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// knownNodes returns this node and all nodes that it has heard of, sorted by name.
func (n *Node) knownNodes() (nodes []place.Node) {
	peers := map[string]link.State{}
	for _, p := range n.network.Peers() {
		peers[p.Name] = p
	}

	self := place.Node{Name: n.Link.Name, Unreachable: n.unreachablePeers()}
	for _, m := range n.members.Nodes() {
		node := place.Node{
			Name: m.Name, Zone: m.Zone, Started: m.Started, Full: m.Full, Draining: m.Draining,
			CPUs: int(m.Load.CPUs), Free: float64(m.Load.Free),
			Unreachable: strings.Split(m.Unreachable, "\n"), Build: m.Build, Tries: n.tries(m),
		}
		switch p, met := peers[m.Name]; {
		case met && p.HasEnded():
			node.Lost = p.Why.Error()
		case place.Disconnected(self, node):
			node.Lost = fmt.Sprintf("it and %s do not reach each other", self.Name)
		}
		nodes = append(nodes, node)
		delete(peers, m.Name)
	}
	for _, p := range peers {
		why := "it has not joined yet"
		if p.Why != nil {
			why = p.Why.Error()
		}
		nodes = append(nodes, place.Node{Name: p.Name, Build: p.Build, Lost: why})
	}
	slices.SortFunc(nodes, func(a, b place.Node) int { return strings.Compare(a.Name, b.Name) })
	return place.CountJobs(nodes, n.control.State().GetJobs())
}

// tries returns [place.Node.Tries] for a member.
func (n *Node) tries(m member.Node) bool { return m.Format >= control.TrialFormat && n.hasReplicas() }

// hasReplicas reports whether the state of a job can reach other nodes than its own.
func (n *Node) hasReplicas() bool { return n.Cluster.Copies > 0 || n.Cluster.CopiesDir != "" }

// reachableNodes returns the nodes that can be reached, this one included, whatever program they run.
func (n *Node) reachableNodes() []place.Node {
	return slices.DeleteFunc(n.knownNodes(), func(n place.Node) bool { return n.Lost != "" })
}

// usableNodes returns the nodes that can be reached and run this node's program.
func (n *Node) usableNodes() []place.Node {
	return slices.DeleteFunc(n.reachableNodes(), func(other place.Node) bool { return other.Build != n.build })
}

// absences says of each node that this one knows why it does not take part in a running job.
func (n *Node) absences(job string) []*nodev1.Absence {
	return place.Absences(n.control.State().GetJobs()[job], n.knownNodes())
}

// unreachablePeers returns the nodes to which this one has lost its link, although gossip says that they are alive.
func (n *Node) unreachablePeers() (names []string) {
	for _, p := range n.network.Peers() {
		isPeer := func(m member.Node) bool { return m.Name == p.Name }
		if p.Unreachable && slices.ContainsFunc(n.members.Nodes(), isPeer) {
			names = append(names, p.Name)
		}
	}
	return names
}

// checkSilence returns an error if one of some nodes is silent and not lost yet.
func (n *Node) checkSilence(names ...string) error {
	for _, p := range n.network.Peers() {
		if err := n.silenceOf(p); err != nil && slices.Contains(names, p.Name) {
			return err
		}
	}
	return nil
}

// SilentNodes implements [api.Links].
func (h health) SilentNodes(of []string) (names []string) {
	for _, name := range of {
		if h.node.checkSilence(name) != nil {
			names = append(names, name)
		}
	}
	return names
}

// silenceOf returns an error if a link is silent.
func (n *Node) silenceOf(p link.State) error {
	if p.Silence < n.timeouts.Answer {
		return nil
	}
	return fmt.Errorf("node %s has been silent for %v; its jobs wait, and go on without it after %v (-network)", p.Name,
		p.Silence.Truncate(time.Second), n.timeouts.Loss)
}

// findMember returns a node as it has described itself to the others. It reports false if gossip has no such node.
func (n *Node) findMember(name string) (member.Node, bool) {
	for _, m := range n.members.Nodes() {
		if m.Name == name {
			return m, true
		}
	}
	return member.Node{}, false
}

// peerNames returns the names of the other nodes that this one has met.
func (n *Node) peerNames() (names []string) {
	for _, p := range n.network.Peers() {
		names = append(names, p.Name)
	}
	return names
}

// hasEnded reports whether the process of another node is known to have ended.
func (n *Node) hasEnded(name string) bool {
	p, ok := n.network.State(name)
	return ok && p.HasEnded()
}

// load is a measurement of the node's CPUs.
type load struct {
	at        time.Time
	own       time.Duration // CPU time of this process until then
	busy, all int64         // time of the machine's CPUs until then
	free      float64       // CPUs, on average over loadTime
}

const loadTime = 10 * time.Second

// reportLoad tells the other nodes once a second how many CPUs are free here.
func (n *Node) reportLoad() {
	last, now, usable := &n.follow.load, n.clock.Wall(), float64(runtime.GOMAXPROCS(0))
	passed := now.Sub(last.at)
	if passed < time.Second {
		return
	}
	next := load{at: now, own: meter.CPUTime(), free: usable}
	next.busy, next.all = meter.MachineTime()
	if !last.at.IsZero() {
		free := usable - (next.own-last.own).Seconds()/passed.Seconds()
		if ticks := next.all - last.all; ticks > 0 { // other processes count, too
			free = min(free, float64(runtime.NumCPU())*(1-float64(next.busy-last.busy)/float64(ticks)))
		}
		next.free = last.free + (max(free, 0)-last.free)*min(1, passed.Seconds()/loadTime.Seconds())
	}
	*last = next
	n.members.SetLoad(member.Load{CPUs: float32(usable), Free: float32(next.free)})
}

// checkDisk finds out whether the disk is full, and logs when that changes.
func (n *Node) checkDisk() {
	disk, free := &n.follow.disk, n.freeDisk(n.Dir)
	before := disk.Full
	disk.Observe(free, n.clock.Wall())
	switch {
	case disk.Full && !before:
		n.Log.Warn("the disk is full: jobs go on without this node if they can", "free", report.Bytes(free))
	case before && !disk.Full:
		n.Log.Info("the disk has room again", "free", report.Bytes(free))
	}
}

// Release returns the version of the program and of Flyball in it, as the build recorded them.
func Release() string {
	b := report.ThisBuild()
	if b.Program == "" && b.Flyball == "" {
		return "unknown version"
	}
	return fmt.Sprintf("%s %s, Flyball %s, %s", b.Program, b.Version, b.Flyball, b.Go)
}

// ListNodes lists this node and the others, as this one sees them.
func (n *Node) ListNodes(ctx context.Context, q *nodev1.ListNodesRequest) (*nodev1.ListNodesResponse, error) {
	a := &nodev1.ListNodesResponse{Nodes: []*nodev1.Node{n.describe()}}
	if !q.GetOwn() {
		a.Nodes = append(a.Nodes, n.describeOthers(ctx)...)
	}

	leader, _ := n.control.Leader()
	for _, m := range n.members.Nodes() {
		i := slices.IndexFunc(a.Nodes, func(n *nodev1.Node) bool { return n.Name == m.Name })
		if i < 0 {
			continue
		}
		a.Nodes[i].Processors, a.Nodes[i].FreeProcessors = m.Load.CPUs, m.Load.Free
		a.Nodes[i].Server, a.Nodes[i].Leads = m.Server, m.Name == leader
	}
	return a, nil
}

// describe returns this node's own entry in the list of nodes.
func (n *Node) describe() *nodev1.Node {
	me := &nodev1.Node{
		Name: n.Link.Name, Address: n.Addr().String(), Connected: true, Build: n.build, Release: Release(),
		Memory: uint64(n.Memory), Started: timestamppb.New(n.started),
		Draining: n.draining.Load(), DrainProgress: n.drainProgress(),
	}
	me.MissingReplicas = uint32(n.stores.Stats().Missing)
	if end := n.network.CertificateEnd(); !end.IsZero() {
		me.CertificateEnd = timestamppb.New(end)
	}
	if trouble := n.network.CheckCertificate(); trouble != nil {
		me.Reason = trouble.Error()
	}
	if free := n.freeDisk(n.Dir); free < math.MaxInt64 { // else it is unknown
		me.FreeDisk = uint64(free)
	}
	for _, u := range n.Uses() {
		me.UsedMemory += uint64(u.Bound.Total)
		if u.Bound.Goal == 0 {
			me.UsedMemory += uint64(u.State)
		}
	}
	return me
}

// describeOthers returns the entries of the other nodes. Connected nodes describe themselves.
func (n *Node) describeOthers(ctx context.Context) (all []*nodev1.Node) {
	ctx, cancel := context.WithTimeout(ctx, n.timeouts.Answer)
	defer cancel()
	var asked sync.WaitGroup
	met := map[string]bool{}
	for _, p := range n.network.Peers() {
		met[p.Address] = true
		node := &nodev1.Node{
			Name: p.Name, Address: p.Address, Connected: p.Connected, Build: p.Build,
			RoundTripNanos: int64(p.RoundTrip),
		}
		if why := cmp.Or(p.Why, n.silenceOf(p)); why != nil {
			node.Reason = why.Error()
		}
		all = append(all, node)
		if p.Connected {
			asked.Go(func() { n.completeEntry(ctx, node) })
		}
	}
	asked.Wait()

	silent := n.members.Unreachable()
	for _, address := range n.Cluster.Peers {
		if !met[address] {
			why := cmp.Or(silent[address], "it has not answered yet")
			all = append(all, &nodev1.Node{Address: address, Reason: why})
		}
	}
	return all
}

// completeEntry adds the fields that only the other node knows. They stay empty if it does not answer in time.
func (n *Node) completeEntry(ctx context.Context, node *nodev1.Node) {
	a, err := n.apiOf(node.Name).ListNodes(ctx, &nodev1.ListNodesRequest{Own: true})
	if err != nil || len(a.Nodes) == 0 {
		return
	}
	own := a.Nodes[0]
	node.Reason = cmp.Or(node.Reason, own.Reason)
	node.Release, node.Started = own.Release, own.Started
	node.Draining, node.DrainProgress = own.Draining, own.DrainProgress
	node.Memory, node.UsedMemory, node.FreeDisk = own.Memory, own.UsedMemory, own.FreeDisk
	node.CertificateEnd, node.MissingReplicas = own.CertificateEnd, own.MissingReplicas
}

// RemoveNode asks the cluster to forget a node that is gone for good.
func (n *Node) RemoveNode(ctx context.Context, q *nodev1.RemoveNodeRequest) (*nodev1.RemoveNodeResponse, error) {
	names := slices.Concat([]string{n.Link.Name}, n.control.State().GetRemovedNodes(), n.peerNames())
	if !slices.Contains(names, q.Name) {
		slices.Sort(names)
		return nil, connect.NewError(connect.CodeNotFound,
			fmt.Errorf("no node %q; there are %v", q.Name, slices.Compact(names)))
	}

	ctx, cancel := n.patiently(ctx)
	defer cancel()
	err := n.control.Remove(ctx, q.Name)
	if errors.Is(err, control.ErrNoLeader) {
		return nil, connect.NewError(connect.CodeUnavailable, err)
	} else if err != nil {
		return nil, connect.NewError(connect.CodeFailedPrecondition, err)
	}
	return &nodev1.RemoveNodeResponse{}, nil
}
