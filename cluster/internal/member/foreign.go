package member

import (
	"errors"
	"fmt"

	"github.com/hashicorp/memberlist"
)

// Connections between nodes of two clusters are refused before they reach this package. Datagrams and nodes of earlier
// releases do not name their cluster in that way, so the list also looks at the descriptions of nodes.

// ErrForeign reports that a node belongs to another cluster.
var ErrForeign = errors.New("the node belongs to another cluster")

// isForeign reports whether a node belongs to another cluster than this one.
func (c *Config) isForeign(n Node) bool {
	own := c.Cluster()
	return own != "" && n.Cluster != "" && n.Cluster != own
}

// NotifyMerge implements [memberlist.MergeDelegate]. Memberlist calls it with all nodes of a node that it joins. An
// error rejects them, also the new nodes of another cluster, which do not name it yet.
func (t *transport) NotifyMerge(all []*memberlist.Node) (err error) {
	for _, n := range all {
		switch node, _ := decode(n.Meta); { // NotifyAlive rejects a node without a description
		case t.config.isForeign(node):
			err = fmt.Errorf("%w, as %s does", ErrForeign, node.Name)
		case node.Cluster != "" && node.Name != t.config.Self.Name:
			return nil // nodes of earlier releases may have mixed with others
		}
	}
	for _, n := range all { // memberlist does not say which of them it has asked
		if node, _ := decode(n.Meta); err != nil {
			t.swapRefusal(node.Address, err)
		}
	}
	return err
}
