package member

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// SearchTime is how long the list remembers a node that is gone, and tries to reach it.
const SearchTime = 24 * time.Hour

// A view is the state of the cluster as this node knows it. Memberlist updates it through the interfaces at the end of
// this file. It holds its own locks during these calls, so they must not wait.
type view struct {
	link func(name string) context.Context // see Config.Link

	mu      sync.Mutex
	self    Node
	summary []byte                // of this node
	others  map[string]*knownNode // by name
	changed chan struct{}         // closed at the next change
}

// A knownNode is another node, which may be gone.
type knownNode struct {
	Node
	summary []byte    // the latest of its workload
	alive   bool      // according to memberlist
	left    bool      // it has announced that it leaves
	seen    time.Time // when it was last alive; set only for a node that is not
	// link is the link that this node had to it when it was reported dead, or nil. A later link does not count: it may
	// be to another process, whose description has not come yet.
	link    context.Context
	unwatch func() bool // stops waiting for the end of link
}

// isPresent reports whether n belongs in the list. Gossip reports a node dead that has paused for a second, and a node
// that has paused itself, or was cut off, reports all others. The link knows better.
func (n *knownNode) isPresent() bool { return n.alive || n.link != nil && n.link.Err() == nil }

// dropLink ends the dispute about the death of n, which may be nil.
func (n *knownNode) dropLink() {
	if n != nil && n.link != nil {
		n.unwatch()
		n.link, n.unwatch = nil, nil
	}
}

var disputed = failpoint.New("member.disputed-death")

func newView(self Node) *view {
	return &view{
		self: self, others: map[string]*knownNode{}, changed: make(chan struct{}),
		link: func(string) context.Context { return nil },
	}
}

// change applies a change and wakes all goroutines that wait for one.
func (v *view) change(apply func()) {
	v.mu.Lock()
	defer v.mu.Unlock()
	apply()
	close(v.changed)
	v.changed = make(chan struct{})
}

// nodes returns the nodes that are present, including this one, sorted by name.
func (v *view) nodes() []Node {
	v.mu.Lock()
	defer v.mu.Unlock()
	list := []Node{v.self}
	for _, n := range v.others {
		if n.isPresent() {
			list = append(list, n.Node)
		}
	}
	slices.SortFunc(list, func(a, b Node) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// isAlone reports whether no other node is known, alive or not.
func (v *view) isAlone() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return len(v.others) == 0
}

// missing returns the addresses in join and of remembered nodes, except where a live node has the address.
func (v *view) missing(join []string) []string {
	v.mu.Lock()
	defer v.mu.Unlock()
	live := map[string]bool{v.self.Address: true}
	addresses := slices.Clone(join)
	for name, n := range v.others {
		switch {
		case n.alive:
			live[n.Address] = true
		case time.Since(n.seen) > SearchTime && !n.isPresent():
			delete(v.others, name)
		default:
			addresses = append(addresses, n.Address)
		}
	}
	slices.Sort(addresses)
	return slices.DeleteFunc(slices.Compact(addresses), func(a string) bool { return live[a] })
}

// forget removes a node that is gone. It reports whether there was such a node.
func (v *view) forget(name string) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	n := v.others[name]
	if n == nil || n.isPresent() {
		return false
	}
	delete(v.others, name)
	return true
}

// A savedNode is a node in the file of the known ones.
type savedNode struct {
	Node
	Seen time.Time `json:",omitzero"` // so that a restart does not begin the search for a node anew
}

// save encodes the other nodes for restore.
func (v *view) save() ([]byte, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	saved := map[string]savedNode{}
	for name, n := range v.others {
		saved[name] = savedNode{n.Node, n.seen}
	}
	return json.MarshalIndent(saved, "", "\t")
}

// restore adds the saved nodes as missing ones, except those of other clusters.
func (v *view) restore(b []byte, isForeign func(Node) bool) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	var saved map[string]savedNode
	err := json.Unmarshal(b, &saved)
	for name, n := range saved {
		if !isForeign(n.Node) {
			v.others[name] = &knownNode{Node: n.Node, seen: cmp.Or(n.Seen, time.Now())}
		}
	}
	delete(v.others, v.self.Name)
	return err
}

// NotifyJoin implements [memberlist.EventDelegate].
func (v *view) NotifyJoin(n *memberlist.Node) {
	node, err := decode(n.Meta)
	if err != nil {
		return
	}
	v.change(func() {
		if n.Name == v.self.Name {
			return
		}
		if old := v.others[n.Name]; old != nil && old.Started == node.Started { // the same process
			node.Load = old.Load
		}
		v.others[n.Name].dropLink()
		v.others[n.Name] = &knownNode{Node: node, alive: true}
	})
}

// NotifyUpdate implements [memberlist.EventDelegate].
func (v *view) NotifyUpdate(n *memberlist.Node) { v.NotifyJoin(n) }

// NotifyLeave implements [memberlist.EventDelegate]. Memberlist calls it for dead nodes and for nodes that leave.
func (v *view) NotifyLeave(n *memberlist.Node) {
	v.change(func() {
		node := v.others[n.Name]
		if node == nil {
			return
		}
		node.alive, node.seen = false, time.Now()
		node.dropLink()
		if link := v.link(n.Name); link != nil && !node.left {
			disputed.Hit()
			node.link, node.unwatch = link, context.AfterFunc(link, func() { v.change(func() {}) })
		}
	})
}

// NodeMeta implements [memberlist.Delegate].
func (v *view) NodeMeta(int) []byte {
	v.mu.Lock()
	defer v.mu.Unlock()
	b, _ := v.self.encode() // was checked when self was set
	return b
}

// NotifyMsg implements [memberlist.Delegate]. The only message comes from [List.announceLeave]: the node with the given
// name and time of start leaves. It will not deny that it is gone.
func (v *view) NotifyMsg(b []byte) {
	leaving, err := decode(b)
	if err != nil {
		return
	}
	v.change(func() {
		if n := v.others[leaving.Name]; n != nil && n.Started == leaving.Started {
			n.alive, n.left, n.seen = false, true, time.Now()
			n.dropLink()
		}
	})
}

// GetBroadcasts implements [memberlist.Delegate].
func (v *view) GetBroadcasts(int, int) [][]byte { return nil }

// LocalState implements [memberlist.Delegate].
func (v *view) LocalState(bool) []byte { return nil }

// MergeRemoteState implements [memberlist.Delegate].
func (v *view) MergeRemoteState([]byte, bool) {}

// AckPayload implements [memberlist.PingDelegate]. A node answers each probe with its load and its summary.
func (v *view) AckPayload() []byte {
	v.mu.Lock()
	defer v.mu.Unlock()
	return appendSummary(v.self.Load.encode(), v.summary)
}

// NotifyPingComplete implements [memberlist.PingDelegate]. It stores the load in the answer to a probe, unless another
// process has taken the node's place since the probe was sent.
func (v *view) NotifyPingComplete(n *memberlist.Node, _ time.Duration, b []byte) {
	probed, err := decode(n.Meta)
	if err != nil || len(b) == 0 {
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if node := v.others[n.Name]; node != nil && node.Started == probed.Started {
		node.Load, node.summary = decodeLoad(b), decodeSummary(b)
	}
}
