package link

import linkv1 "github.com/flyball-stream/flyball/proto/link/v1"

// A node that starts from a copy of another node's directory has the ID of that node. An ID belongs to a process for as
// long as that answers, as a name does. So a node may come back under another name, and a clone is refused.

// CloneRemedy tells the user of a refused clone what to do.
const CloneRemedy = "start this node with an empty directory (-data), or stop the other one first"

// SetNodeID sets the identity of this node's directory. Call it before [Network.Serve].
func (n *Network) SetNodeID(id string) {
	n.identity.mu.Lock()
	defer n.identity.mu.Unlock()
	n.identity.node = id
}

func (n *Network) nodeID() string {
	n.identity.mu.Lock()
	defer n.identity.mu.Unlock()
	return n.identity.node
}

// checkNodeID returns an error if a node of another name has the ID in a hello: this one, or a peer that answers.
//
// Two clones that start together must not both give up, so a node refuses only a younger clone of itself, and none
// that it has a link to already. The caller has to end the younger one then.
func (n *Network) checkNodeID(h *linkv1.Hello) error {
	if h.NodeId == "" || h.From == n.config.Name {
		return nil
	}
	if h.NodeId == n.nodeID() && h.StartedUnixNanos > n.started {
		return errClone(h.From, n.config.Name, n.Addr().String())
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	var err error
	for _, p := range n.peers {
		switch s := p.session.Load(); {
		case s == nil || s.nodeID != h.NodeId || !s.answers():
		case p.name == h.From:
			return nil
		default:
			err = errClone(h.From, p.name, p.currentAddress())
		}
	}
	return err
}

func errClone(clone, holder, address string) error {
	return refuse(ErrClone, "the directories of %s and of %s, which is there already at %s, are copies of the same "+
		"one: %s", clone, holder, address, CloneRemedy)
}
