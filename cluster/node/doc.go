// Package node runs the jobs of a cluster on one machine, together with the other nodes.
//
// Its types:
//
//   - A [Node] is a process of the cluster. Other nodes, clients and browsers use its one port.
//   - A job is a flow that runs on some nodes. One of them leads it; the others run their part of its tasks.
//   - An epoch is one placement of a job on nodes. When a node is lost, the cluster commits the next epoch. Nodes
//     join and leave within an epoch. In the protobuf messages, an epoch is called a run.
//
// Any node answers requests for the whole cluster. The protobuf services in package node/v1 define them.
//
// One of two nodes:
//
//	n, err := node.New(node.Config{
//		Link:    link.Config{Name: "a", Address: "127.0.0.1:7101"},
//		Cluster: node.ClusterConfig{Peers: []string{"127.0.0.1:7102"}, Copies: 1},
//		Dir: "data", BuildFlow: buildFlow,
//	})
//	defer n.Close()
//
// The files, by topic:
//
//   - node.go and cluster.go start a node, and follow.go carries out what the cluster commits.
//   - identity.go and disk.go find out that the node's directory is of another cluster, or on a disk that has failed.
//     stall.go finds a disk that hangs, and recover.go goes on after the loss of the quorum.
//   - submit.go has the way of a job from its submission to running tasks, and stop.go the way to its end.
//   - job.go and epoch.go have the parts that a job has on this node.
//   - server.go and health.go have what package api serves, and apply.go the submission that can be repeated.
//   - leader.go forwards requests to the leader of a job, and peer.go carries them to other nodes.
//   - scale.go changes the parallelism of a running job, and roster.go its nodes, with handover.go and upgrade.go.
//     drain.go frees a node.
//   - check.go refuses a start before it changes anything, trial.go and rollout.go try a new program, and retry.go
//     tries a failed job under another one.
//   - stores.go shows the node to package stores, which keeps state on several nodes and finds it again.
//
// # Guarantees
//
// A job that was accepted is known to a quorum, and nothing is left of a job that was refused. When a node is lost,
// the job resumes on the others from its latest checkpoint. Requests to a job that is moving are fulfilled by its next
// epoch. All nodes of a job run the same program, build the same plan, and read and write the same files, or the job is
// refused with the step that differs.
//
// # Elsewhere
//
// Package control keeps the cluster state, package member knows which nodes there are, and package place chooses nodes.
// Package command knows the arguments of jobs.
//
// The package belongs to the engine: programs do not import it.
package node
