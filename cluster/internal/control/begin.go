package control

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oklog/ulid/v2"
	"google.golang.org/protobuf/proto"
)

// beginCluster begins a cluster if enough servers are there and this node is the first of them.
func (c *Control) beginCluster() error {
	c.joining <- struct{}{}
	defer func() { <-c.joining }()
	known := c.known()
	if len(known) == 0 {
		return nil
	}
	all := founders(known)
	if len(all) != c.Expect || len(all) == 0 || all[0].ID != c.id {
		return nil
	}
	if err := c.raft.BootstrapCluster(firstConfiguration(all)).Error(); err != nil {
		return fmt.Errorf("begin a cluster: %w", err)
	}
	c.Log.Info("has begun a cluster", "servers", len(all))
	return c.setCluster(ulid.Make().String())
}

// joinCluster makes this node belong to the cluster of a node that calls it. A node never changes its cluster.
func (c *Control) joinCluster(cluster string) error {
	c.joining <- struct{}{}
	defer func() { <-c.joining }()
	switch own := c.State().Cluster; {
	case cluster == "":
		return errors.New("the caller belongs to no cluster")
	case own == cluster:
		return nil
	case own != "":
		return fmt.Errorf("the caller belongs to cluster %s, and this node to %s", cluster, own)
	}
	return c.setCluster(cluster)
}

// setCluster stores the identity of the cluster before the node stores anything else of it.
func (c *Control) setCluster(cluster string) error {
	if err := c.store.Set([]byte(clusterKey), []byte(cluster)); err != nil {
		return err
	}
	c.Joined(cluster)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state = proto.CloneOf(c.state)
	c.state.Cluster = cluster
	c.notify()
	return nil
}

// DescribeCluster says when the cluster of this node has begun, and names the servers that the node knows.
func (c *Control) DescribeCluster() string {
	text := "begun at an unknown time"
	if id, err := ulid.Parse(c.State().Cluster); err == nil {
		text = "begun on " + ulid.Time(id.Time()).UTC().Format(time.DateTime) + " UTC"
	}
	f := c.raft.GetConfiguration()
	if f.Error() != nil {
		return text
	}
	var names []string
	for _, s := range f.Configuration().Servers {
		names = append(names, parseNode(s.Address).Name)
	}
	slices.Sort(names)
	return text + ", servers " + strings.Join(names, ", ")
}
