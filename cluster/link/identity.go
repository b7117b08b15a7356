package link

import (
	"crypto/tls"
	"fmt"
	"sync"

	linkv1 "github.com/flyball-stream/flyball/proto/link/v1"
)

// Nodes call the addresses of lost nodes for a long time, and a node of another cluster may get such an address. So
// each hello has the identity of the sender's cluster, and nodes with different identities refuse each other.
//
// A new node has no identity, and would connect the two clusters if it talked to both. It therefore takes the identity
// of the first node that it calls itself, and until then refuses callers with an identity unless it has met them.
//
// Nodes of earlier releases send no identity, and are accepted as new nodes are.

// An identity is the identity of a node's cluster.
type identity struct {
	mu      sync.Mutex
	id      string          // "" while there is none
	node    string          // see [Network.SetNodeID]
	foreign map[string]bool // other identities that have been reported
}

// Identity returns the identity of this node's cluster, or of the cluster that it is joining. It is "" until the node
// has met one.
func (n *Network) Identity() string {
	n.identity.mu.Lock()
	defer n.identity.mu.Unlock()
	return n.identity.id
}

// SetIdentity sets the identity of the cluster that this node belongs to.
func (n *Network) SetIdentity(id string) {
	n.identity.mu.Lock()
	defer n.identity.mu.Unlock()
	n.identity.id = id
}

// checkIdentity returns an error if the sender of a hello belongs to another cluster. If this node has no identity, it
// takes that of a sender that it has called or met.
func (n *Network) checkIdentity(h *linkv1.Hello, isMet bool) error {
	n.identity.mu.Lock()
	defer n.identity.mu.Unlock()
	switch own := n.identity.id; {
	case h.Identity == "" || h.Identity == own:
		return nil
	case own != "":
		return refuse(ErrForeign, "%w", &foreignError{self: n.config.Name, from: h.From, identity: h.Identity})
	case !isMet && !n.config.AwaitsCall:
		return refuse(ErrName, "%w", &unknownNodeError{n.config.Name, h.From})
	}
	n.identity.id = h.Identity
	return nil
}

// reportForeign calls Config.Foreign if an authenticated hello, which may be a refusal, is of another cluster.
func (n *Network) reportForeign(h *linkv1.Hello, secure *tls.Conn) {
	isTrusted := n.config.TLS == nil || secure != nil && checkCertificate(secure, h.From) == nil
	if n.config.Foreign != nil && isTrusted && h.Identity != "" && h.Identity != n.Identity() {
		n.config.Foreign(h.Identity)
	}
}

// foreignError reports that a node belongs to another cluster.
type foreignError struct{ self, from, identity string }

func (e *foreignError) Error() string {
	return fmt.Sprintf("nodes %s and %s cannot work together", e.from, e.self)
}

// isKnown reports whether a node of that other cluster has been refused before. Such nodes call again and again.
func (i *identity) isKnown(e *foreignError) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.foreign[e.identity] {
		return true
	}
	if i.foreign == nil || len(i.foreign) >= maxPending { // an attacker could send any number of identities
		i.foreign = map[string]bool{}
	}
	i.foreign[e.identity] = true
	return false
}
