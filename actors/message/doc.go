// Package message (engine only; do not import) has the messages between the leader of an attempt, its tasks, and their
// hosts.
//
// The leader leads an attempt only by these messages, whether a task runs in its process or in another one. Each
// message is a plain value, which neither side changes after it has been sent.
//
//   - [Inject], [Durable] and [Aborted] lead a task through a checkpoint. It answers with [Acked], [Declined] and
//     [Committed].
//   - [Assign] and [Limit] control the reading of a source. It answers with [SplitsRequested] and [EventTimeReached].
//   - [AskWatermark] and [Follow] give idle sources the event time of the others, which report [WatermarkReached].
//   - [Release] lets a source read a micro-batch. The answers are [BatchRead] and [BatchPassed].
//   - [Ended] and [Failed] report the end of a task. Failed has a [TaskError].
//   - [Deploy], [Start] and [Halt] are the main requests to a host. [Deploy] also says which tasks the attempt has.
//
// A task is known by its [TaskID]:
//
//	switch m := msg.(type) {
//	case message.Acked:
//		fmt.Println("task", m.Task, "has its part of checkpoint", m.Checkpoint)
//	}
//
// [Encode] and [Decode] carry a message to another process of the same build. The message that arrives is equal to
// the one that was sent, except that errors lose their type. Decode refuses unknown and invalid messages.
//
// Records, watermarks and barriers travel on channels between tasks, not as messages.
package message
