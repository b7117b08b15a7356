// Package actors (engine only; do not import, except for Config in tests) runs flows.
//
//   - A [Job] is a flow that is ready to run. [New] makes it from a graph and a [Config].
//   - An attempt is one execution of the flow, from a checkpoint to the end or to a failure. A [RestartPolicy] says
//     when another attempt follows.
//   - A host has the tasks of a job on one node. A job has one host of its own. [Config.Hosts] adds more within the
//     process, and [NewHost] makes one on another node.
//   - A [Change] gives a running job other tasks or other owners of key groups; see [Job.Move] and [Job.Rescale].
//     [Job.ChangeHosts] changes its hosts and its leader. All changes of a job pass one queue.
//   - A [Bound] is the memory that a job may use.
//   - A [Resumption] describes the checkpoint from which a flow would resume. [Resume] finds it without running the
//     flow.
//
// Running a flow:
//
//	g, err := flow.Build(params)
//	job, err := actors.New(g, actors.Config{Dir: "state"})
//	defer job.Close()
//	err = job.Run(ctx)
//
// # Guarantees
//
// State is exactly-once: after a crash at any instant the next run resumes from the last complete commit. With
// a replayable source and a transactional sink the output is exact, too. Every batch between two tasks is covered
// by credit, so the memory stays within the [Bound].
//
// # Compatibility
//
// Programs start flows by package cluster. Their tests meet [Config] in dataflowtest.Run, and may set Parallelism,
// CheckpointInterval, CheckpointTimeout, TolerateFailures, Retain, Dir, SpillDir, From, DropState, Restart, Window,
// Goals, Linger, StopTimeout and Logger. These fields stay the same from release to release. All other names here, and
// in the packages below, belong to the engine and may change.
//
// # Other packages
//
// Package lead leads an attempt. Package actors/host runs its tasks on one node. Package task is one
// subtask. Package actors/snapshot stores checkpoints, and package actors/spill the state that does not fit into
// memory. Package actors/memory enforces the memory goal. Package cluster has the command line, HTTP and the cluster.
package actors
