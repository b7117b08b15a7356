// Package link (engine only; do not import) connects the nodes of a cluster over TCP.
//
// The main types:
//
//   - [Network] is this node's end of all links. It implements [wire.Network].
//   - [State] describes the link to one peer, which is another node; see [Network.Peers].
//   - [Files] has the paths of the certificates.
//
// One of three nodes, which also serves HTTP at its address:
//
//	network, err := link.New(link.Config{
//		Name: "a", Address: ":7400", Peers: map[string]string{"b": "b:7400", "c": "c:7400"}, Cluster: "prod",
//		TLS: &link.Files{Certificate: "a.pem", Key: "a.key", Authorities: "ca.pem"},
//	})
//	defer network.Close()
//	network.Serve(receiver)
//	http.Serve(network.Others(), handler)
//
// # Links
//
// A link to a peer consists of two connections: one for messages, credits and pings, the other one for frames, so that
// neither delays the other. On each connection, channels take turns by bytes, and long items are sent in parts.
//
// A session is the time in which a link works. It begins with a call of Joined and ends with a call of Lost. It
// outlasts its connections: if one breaks or falls silent, the nodes open two new ones and send again what has not
// arrived. Senders notice only that they get no credits meanwhile. With a node of an earlier release, a session ends
// with its connections.
//
// # Guarantees
//
// The times are those of [Config.Timeouts], and count only while this process runs.
//
//   - Nodes verify each other's certificates, or use plain text where that is allowed.
//   - A connection that is not between two nodes of the cluster is refused within Loss, and both sides get the reason.
//     Any number of such connections does not keep nodes out.
//   - Nodes of two clusters refuse each other, whatever their addresses and names; see [Network.SetIdentity].
//   - A node's name belongs to its process while that answers. Another process with the same name is refused.
//     The same holds for its ID; see [Network.SetNodeID].
//   - A pause of either process or of the network that is shorter than Tolerance ends no session. Nor does a slow
//     network, as long as it carries a part of 128 KiB within Patience.
//   - A peer is lost at once if its address refuses connections, or another process has taken its place. It is lost if
//     no bytes arrive from it for Loss, if it takes nothing for Patience, or if new connections fail at the hello for
//     Answer, as behind a proxy. Then it is dialed again, with waits of up to 1 s.
//   - A peer never waits for another peer.
//
// # Elsewhere
//
// The network does not limit how much is queued: credits do. It keeps about 4 MiB at most of what it has sent on a
// connection. The caller decides which nodes belong to the cluster and how to handle the loss of a peer.
package link
