// Package task runs the subtasks of a flow on one host.
//
//   - A [Task] runs one subtask. Its messages come from other tasks, readers of splits, the host and the leader of
//     the job.
//   - An [Environment] is shared by the tasks of an attempt on one host. Its [Settings] are the same for all attempts.
//   - [ListSplits] finds the splits of a source for the leader, which assigns them to tasks.
//
// The way of a record through a task, with the file of each part:
//
//	reader.go         reads a batch of a split, or package channel receives one from another task
//	task.go           takes the message with the batch from the mailbox
//	source.go         emits the batch, or input.go passes it on unless it must wait for a barrier
//	chain.go          passes it through the steps of the task, in calls whose size calls.go chooses
//	outputbuffer.go   distributes the records to channels, and credit.go waits for credit
//
// A checkpoint passes through checkpoints.go, which captures the state of the steps behind the last barrier,
// through encoding.go, which divides the time between state and records, and through persister.go, which makes it
// durable. In choice.go a busy source yields to the messages of a checkpoint.
//
// Key groups, splits and tasks move at a barrier, in switch.go. [Loaded] has the key groups that are about to come
// from other hosts. In state.go a task reports the size of its state to package actors/memory, which enforces the goal.
//
// A host creates the tasks, connects their channels and passes them messages:
//
//	t := task.New(environment, assignment, id, stop)
//	t.AddInput(in)
//	t.Wire(outputs, hops)
//	t.SetMailbox(mailbox)
//	t.Send(task.Start{})
//
// # Guarantees
//
// A task handles one message at a time, so it needs no locks. It waits only for credit and, near the memory
// goal, for the disk. A stop ends both. An error of user code names the step. A source reads the splits first
// that are furthest behind in event time. A checkpoint has the offsets after the last records
// that were emitted before its barrier.
//
// The package belongs to the engine: programs do not import it.
package task
