// Package place decides on which nodes of a cluster a job runs, and which nodes keep replicas of its state. It is pure.
//
// [NextEpoch] returns the epoch that is to follow the current one of a job, if any:
//
//	if next := place.NextEpoch(job, nodes); next != nil {
//		err := control.Apply(ctx, …)
//	}
//
// [Arrange] returns the layout that a whole cluster should have: the nodes and the leader of each job, with the moves
// that lead there, the keepers of replicas, and the servers that vote. A [Pacer] says when a move is due. Those who
// need one part of the layout ask for that: [ChooseVoters], [ChooseKeepers], and for a new job [ChooseNodes] and
// [ChooseLeader].
//
// A job has as many nodes as its widest step has subtasks, and at least two, so that it can lose one. [ChooseNodes]
// prefers nodes that have the job's state, then zones with less than half of the job, then free CPUs. A [Forecast]
// spreads the jobs that choose at the same time.
//
// A job that has lost a node goes on at once on the remaining ones. Its leader stays if it is one of them. Otherwise a
// node leads that has the latest checkpoint. A job that can use more nodes than it has moves to a new one when that has
// been there for some time, so it never follows a node that keeps coming and going.
//
// All nodes of a job must reach each other: of two that do not, [Connected] leaves one out.
//
// [Disk] tells when a disk is full. The job then goes on without the node, unless only that node may have some state.
//
// [Targets] says which node gets the next replica of an owner, and when one moves. While a job does not run,
// [StoresToSend] says which node sends a state directory whose owner may have lost it.
//
// A job moves to another program for a trial, and goes back if that fails; see trial.go. An [Examiner] judges the
// running job, and [NextVerdict] its nodes. [Retrier] says when a job that has failed is tried under another program.
//
// [Escape] moves a job away from a node on which it fails. [CheckOwner] finds state directories that are copies.
//
// [Absences] says why a node does not take part in a job.
//
// # Elsewhere
//
// Package member finds out which nodes there are. Package node ends and begins epochs.
//
// The package belongs to the engine: programs do not import it.
package place
