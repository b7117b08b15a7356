package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/member"
	"github.com/flyball-stream/flyball/cluster/link"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// Nodes of two clusters refuse each other; see package link. This file tells the user of a node that meets only such
// nodes.

// awaitIdentity is checkIdentity after the first attempt to join other nodes.
func (n *Node) awaitIdentity() error {
	if n.control.Self().Cluster == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(n.ctx, n.timeouts.Claim)
	defer cancel()
	select {
	case <-n.members.Joined():
	case <-ctx.Done():
	}
	return n.checkIdentity()
}

// checkIdentity returns an error if this node finds no other node of its cluster, and nodes of another one at the
// addresses that it is to join. One such address is no error for a node that is among them itself, because that
// address may have been given away.
func (n *Node) checkIdentity() error {
	if n.control.Self().Cluster == "" || len(n.members.Nodes()) > 1 {
		return nil
	}
	var foreign []string
	for address := range n.members.Unreachable() {
		why := n.members.Cause(address)
		isForeign := errors.Is(why, link.ErrForeign) || errors.Is(why, member.ErrForeign)
		if isForeign && slices.Contains(n.Cluster.Join, address) {
			foreign = append(foreign, address)
		}
	}
	isListed := len(n.Cluster.Peers) > 0 || len(n.otherAddresses()) < len(n.Cluster.Join)
	if len(foreign) == 0 || len(foreign) == 1 && isListed {
		return nil
	}
	slices.Sort(foreign)
	return fmt.Errorf("%s belongs to another cluster (%s) than the nodes at %s: correct the addresses (-join, -peers) "+
		"or, to join those nodes, start this one with an empty directory (-data)", n.Dir, n.control.DescribeCluster(),
		strings.Join(foreign, ", "))
}

var errReplaced = errors.New("its cluster has been recovered without it (nodes recover); leave the node off, start " +
	"it with an empty directory, or let it join the recovered cluster (nodes recover -rejoin)")

var replacedPoint = failpoint.New("node.replaced")

// endIfReplaced ends a former member that meets a node of the recovered cluster, before it finds a quorum with other
// former members. A node that has worked with a quorum since its start stays: that cluster was not lost, and the
// recovery is a mistake.
func (n *Node) endIfReplaced(other string) {
	select {
	case <-n.follow.caughtUp:
	default:
		if control.Replaces(other, n.network.Identity()) {
			replacedPoint.Hit()
			n.disk.fail(errReplaced)
		}
	}
}
