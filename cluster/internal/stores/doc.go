// Package stores knows which node has which state of a job, and keeps that state on several nodes.
//
// Each node of a job has a state directory, which a [snapshot.Store] opens. A checkpoint refers to the directories of
// all nodes that took it. A replica is a copy of one directory on another node, or in a directory that all nodes share.
//
// Each node has one [Manager]. It sees the node through three interfaces, [Jobs], [Peers] and [Local], and
//
//   - sends the directories of running jobs (senders.go) and of idle ones, which do not run (idle.go),
//   - keeps the replicas that other nodes send, until no checkpoint needs them (replicas.go),
//   - lists the directories on all nodes (statedirs.go), and copies manifests between them (manifests.go),
//   - repairs damaged directories from their replicas (damage.go, source.go),
//   - says whether a checkpoint can be restored, and what to do if not (restorable.go),
//   - reports where the replicas are, and how far behind (survey.go, replication.go).
//
// Managers ask each other by the protobuf service stores.v1.StoreService (service.go, client.go). Nodes of earlier
// releases have plain HTTP paths instead (legacy.go). The deciders in placement.go, restorable.go and replication.go
// are pure.
//
// # Guarantees
//
//   - A replica that moves to a better node stays until its successor is complete, with verified bytes.
//   - While [Manager.Ready] returns nil, each directory that this node sends has all its replicas, and the state of
//     each idle job had its replicas on nodes that stay at the latest comparison.
//   - A node that does not answer is reported as silent. It is never taken for a node without state.
//
// # Order of locks
//
// A job's lock ([Jobs.Lock]) comes before the manager's mutex. The manager calls no method of the three interfaces
// while it holds its mutex, so these may take any lock of the node.
//
// # Elsewhere
//
// Package replica carries the bytes, and package place chooses the nodes.
package stores
