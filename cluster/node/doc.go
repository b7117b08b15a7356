// Package node (engine only; do not import) runs the jobs of a cluster on one machine, together with the other nodes.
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
//   - escape.go moves a job away from a node on which it fails, and clone.go refuses copies of directories.
//   - sweep.go frees the resources of jobs and nodes that are gone.
//   - stores.go shows the node to package stores, which keeps state on several nodes and finds it again.
//
// # Guarantees
//
// A job that was accepted is known to a quorum, and nothing is left of a job that was refused. When a node is lost,
// the job resumes on the others from its latest checkpoint. Requests to a job that is moving are fulfilled by its next
// epoch. All nodes of a job run the same program, build the same plan, and read and write the same files, or the job is
// refused with the step that differs.
//
// The following sections have the rules that docs/operating leaves out.
//
// # Timeouts
//
// The flag -network sets the tolerance: 10, 20 or 40 seconds. A silent Raft leader is replaced after a tenth of it,
// and /readyz names a silent node after a fifth. A request or a replica may make no progress for twice the tolerance,
// and a link lasts while it carries 128 KiB in that time. A replica or a request for state that runs out of time gets
// twice as long at the next try, up to 16 times as long.
//
// A node counts only time in which it runs, so all processes may pause together for any time. A node that has ended
// behind a proxy is lost after a fifth of the tolerance. One whose address has vanished counts as silent.
//
// The commands stop, savepoint and why wait 20 seconds for a job that is restarting; cancel needs only a quorum, and
// submit waits for one. If the final checkpoint of submit -apply exceeds the old -stop-timeout, the job resumes from
// the one before. With -apply, -from-state is used only if the job does not exist.
//
// # Readiness
//
// /readyz/node answers ok once the node has applied the Raft log and has its vote, if it is to have one. A later loss
// of the quorum does not change that. A server that waits for others to begin a new cluster is ready too, so that the
// next one is started.
//
// # Moves
//
// When the nodes have been the same for ten seconds and run one build, jobs move until:
//
//   - no job has more nodes than it can use;
//   - no job has more than half of its nodes in one zone, rounded up, unless the nodes of other zones have twice
//     their share of jobs;
//   - nodes have about the same number of jobs for each CPU; and
//   - a job's leader leads at most two jobs more than its other nodes.
//
// A node takes part in one such move at a time. A job stays if the move needs a restart, or if the other node refuses
// it or has a whole CPU less free. Replicas follow within half a minute. Three servers vote in place of five if a
// zone would otherwise have the majority.
//
// The changes of a job wait in one queue, with drains and joins first. A rescale replaces a waiting change of the
// tuner, or a waiting rescale to another number, which gets failed_precondition. The tuner's changes are refused
// during and after a rescale. At one switch, a task gets at most 32,768 windows or timers and 8 MiB of changes.
//
// After a loss, each task runs where most of its stored state is. The lost node's tasks go to its replacement, or
// else first to the nodes with its replicas.
//
// # Disks
//
// A node whose disk was full is left out for 30 seconds, and twice as long each time that recurs within the hour. A
// disk has failed if:
//
//   - a small file cannot be written, for another reason than a lack of space, memory or file descriptors. The node
//     tries before it joins, every 4 seconds, and after each I/O error of a state directory;
//   - a write of that file, of one in -spill-dir, or of the Raft log hangs for 1.5 times the tolerance. After a third
//     of that time, /healthz and /readyz/node answer 503;
//   - the Raft log has an I/O error or is damaged, or the term cannot be stored; or
//   - a job has no restart left, and its state directory has had an I/O error within the last minute.
//
// A node whose part of the latest checkpoint is damaged repairs it from a replica. If it cannot, it refuses the job. It
// is asked every 30 seconds, and agrees once there is a later checkpoint.
//
// # Bad nodes
//
// A job that has no restart left bars the node of its last failure for ten minutes, unless more than two thirds of the
// nodes would then be barred. With restarts left, it bars a node for one minute after seven failures there without
// progress, but at most two nodes, and at most half of them. The times count from the start of the epoch, and double
// with each bar that the leader has lifted, up to 64 times as long. A restart of the node, a submission and the loss of
// the leader end a bar. Input that is no record, and any failure during a trial, count against the job alone.
//
// A node that has been away for a day is forgotten, unless it votes, is in -join or -peers, or is a node of some job.
//
// # Jobs that end processes
//
// A job fails after:
//
//   - 3 deaths less than an hour apart, if a goroutine that descends from it crashed or called log.Fatal, or if it
//     was alone in a process that crashed or ran out of memory;
//   - about 4 other crashes or deaths for lack of memory, each within 15 seconds of its start, or within 5 minutes if
//     it completes no checkpoint; or
//   - about 6 calls of os.Exit, each within 15 seconds of its start and before its second checkpoint, or in its
//     first.
//
// Stops, partitions and the end of a machine count against no job. SIGKILL looks like os.Exit, so six kills in a row
// fail a job if each comes just after its start and none while it is held back. A node calls debug.SetCrashOutput and
// adds tracebacklabels=1 to GODEBUG. It recognizes the kernel's kills for lack of memory on Linux.
//
// # Elsewhere
//
// Package control keeps the cluster state, package member knows which nodes there are, and package place chooses nodes.
// Package command knows the arguments of jobs.
package node
