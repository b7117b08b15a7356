// Package member lists the nodes of a cluster. It is built on memberlist: nodes probe each other and gossip about the
// results.
//
//   - A [List] has the nodes that this node knows to be alive.
//   - A [Node] describes a node: its name, its address and a few other properties.
//   - A [Load] describes how busy a node is. A summary ([List.SetSummary]) tells more about that.
//
// The first of three nodes creates its list like this. All nodes have the same addresses in Join:
//
//	list, err := member.New(member.Config{
//		Self: member.Node{Name: "a", Address: "a:7400", Started: started.UnixNano()},
//		Join: []string{"a:7400", "b:7400", "c:7400"}, Label: "prod", Dir: "data",
//		Listener: network.Listen("member"),
//		Open: func(ctx context.Context, address string) (net.Conn, error) {
//			return network.Open(ctx, "member", address)
//		},
//	})
//	for {
//		changed := list.Changed()
//		follow(list.Nodes())
//		<-changed
//	}
//
// # Guarantees
//
// Nodes find each other whatever the order in which they start, and again after a network partition.
//
// In a fast network, gossip reports within about a second that a node is dead, paused or cut off, and at once that a
// node leaves. A process that restarts under the same name replaces the old one without a wait, because its
// Node.Started differs.
//
// A node that is reported dead stays in the list while its link lasts ([Config.Link]). So a pause changes no list, and
// a node that was cut off is not believed when it reports all others dead.
//
// Host names are resolved only by Config.Open, and again for each connection, so a node may return with another IP
// address.
//
// # Limits
//
// The list makes no decisions. Two nodes may see different lists at the same time, and a node that is seen as dead may
// be alive.
//
// Config.Listener and Config.Keys decide which nodes may join. Without keys, everyone who can send datagrams to a node
// can send it false messages.
//
// The package belongs to the engine: programs do not import it.
package member
