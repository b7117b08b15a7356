// Package governor (engine only; do not import) controls how fast a job runs: how much data each input channel of a
// task may have in flight, when a backlog steps aside, how checkpoints are written, and when the next checkpoint or
// commit begins. It also explains its decisions. Its rule is that work which can wait gets only the time that live
// records leave, and that work for which a commit waits is never slowed.
//
// The package is pure: it turns observations into decisions and uses no clock, goroutine or I/O. Package
// actors measures the observations, asks for a decision once in each control period and carries it out.
//
// The main types:
//
//   - [Observation] holds the measurements of one task in one control period.
//   - [Decision] holds a [Grant] for each input channel, a rate if the task is a
//     source, the [Yield] of a backlog, the [Pace] of writing a checkpoint, and the [Reason].
//   - [Policy] turns observations into decisions. [Fixed] grants a constant window,
//     [PID] uses the control law of Spark Streaming, and [Governor] plans ahead to
//     meet [Goals].
//   - [Schedule] determines the time between the checkpoints of a job, and [CommitPacer] that between its commits.
//   - [BatchPolicy] sizes micro-batches.
//
// Asking for a decision:
//
//	var p governor.Policy = governor.New(governor.Config{
//		Goals: governor.Goals{Latency: time.Second}, Hops: hops[vertex],
//	})
//	p.Step(&obs, &decision) // one grant for each of obs.Channels
//
// # How the governor decides
//
// The governor keeps a model of the task: the time for a batch and for a record
// ([estimate.Service]), the cost of a checkpoint ([estimate.Checkpoints]), and the
// number of records that the task sends on each output channel for a record that it
// reads.
//
// A [SplitGauge] tells whether a split is live or has a backlog, and batches carry that downstream. A task with a
// backlog works in turns if its [Company] has other work that cannot wait.
//
// While the sources keep up with their input, windows are wide and checkpoints are spread
// up to their [NextCheckpoint.Deadline], in the time that records leave. The rest of this section is about
// overload.
//
// The model gives the rate at which the task can take in records. This is the task's
// own speed, or the rate that downstream tasks grant, divided by the records sent for
// each record read, if that is lower.
//
// The window of all channels together is this rate multiplied by a time (Little's law).
// The time is just long enough that the task never runs out of input; the governor
// finds it by trial. It is at most the task's part of the latency goal, minus the time
// of a firing, the time for which the next checkpoint will hold records up, and the error
// of that prediction.
//
// The channels share the window by max-min fairness, and each gets at least one batch.
// So each task decides only about its own inputs, and a limit travels upstream with the
// grants, task by task, to the sources.
//
// A longer queue than a task needs only adds latency. So the governor often grants less
// than the goal allows. This also makes checkpoints shorter, because a barrier waits
// behind all data in flight. Before a barrier the governor grants even less, because
// records wait longer while the task encodes its state. Without a latency goal and a
// memory goal it grants the widest window and does not limit sources.
//
// If tasks share CPUs, a task also waits while others run. With a latency goal,
// tasks therefore run for short time slices. A task that runs out of input gets a longer queue
// only if a CPU was idle. A task with a channel between hosts has no time slices, and a
// queue of most of its part of the goal.
//
// # Thresholds
//
// A source keeps up if its records arrived in the last ten seconds, or if it has lately had time to spare. A source
// has time to spare if it is not held back and at least a quarter of its batches are not full. After 100 ms of that,
// it counts as keeping up through two seconds of backlog; after more, through up to ten.
//
// While a job keeps up, a queue holds 100 ms of work and a firing, within -credits and -credit-bytes. Each task
// writes at least 2 MiB of a checkpoint a second. A checkpoint is not spread while anything
// waits for it. Nor is it while a burst keeps the queues full, because there is no idle time then. A
// channel between hosts keeps four batches of credit, unless batches are slow.
//
// Batches wait to fill, for at most -linger, while full batches come in, the receiver has work, or the process uses
// over three quarters of its CPUs. They always wait if -linger is above its default, and with micro-batches.
// Under load, a step of more than 16 subtasks waits -linger for every four receivers: 80 ms at
// parallelism 64, but at most a tenth of -latency.
//
// While records wait and a checkpoint takes more than half of -interval, the governor lengthens the interval to twice
// that time. Its waits for sinks, a bucket and the quorum do not count.
//
// A new flow passes one record to a step, and learns the cost of its calls within about six. Checkpoints keep that.
//
// A stall is no cost: a checkpoint, a call or a pause of a process that takes over 2 s, and over twice as long as
// each of the two before it. The governor learns such a time only when it repeats. The tuner drops the trial that a
// stall has hit, and a task that has stalled gives no key groups away.
//
// # Measurements by package actors
//
// Step is called once before a task runs and then in every control period, with:
//
//   - Now and Period, from the monotonic clock.
//   - Records, Batches and Bytes, of the task and of each channel, counted when a batch
//     has been processed.
//   - FullBatches and Lag, of a source: the batches that had no room left and were no
//     burst, and the longest time since the arrival of a record that it emitted.
//   - Busy: the time in which there were records to process, including waits for a
//     CPU. Capture, Encode and Blocked are not part of it. Each nanosecond is
//     counted once: encoding while the task waits for credit is Encode, not Blocked.
//   - Dry: the time in which no input was on its way to the task. The governor takes it
//     as a sign that the window is too small if a sender had no credit. LongestDry is its
//     longest uninterrupted part.
//   - Checkpoint.Due: the time until the next checkpoint begins, from the coordinator.
//     Pending: a checkpoint has begun, and this task has not captured its state yet.
//     Writing: it has captured its state, which is not durable yet.
//   - Checkpoint.Persist: the time in which this process was writing a checkpoint of any
//     task.
//   - Checkpoint.Dirty and State. An estimate that is proportional to the work is enough:
//     the number of entries times the mean size of an encoded entry.
//   - Checkpoint.Last: the cost of the task's latest durable checkpoint, from the first
//     barrier on, with the checkpoint's ID.
//   - Channel.Starved: the sender had no credit at some time in the period.
//   - Channel.KeepsUp: the sender's Decision.KeepsUp, which travels with its batches.
//   - Channel.IsLive: the same for Decision.IsLive. HasLive and HasBacklog, of a source, are from its splits.
//   - Firing: the longest time for the results of one watermark or alarm.
//   - CPUShare: the CPU time used by the process, divided by the available time.
//   - Outputs: the records emitted on each edge, and for each of its channels the records
//     sent and the latest [Grant.Rate] of the receiver, which travels with the window.
//
// # Actions of package actors
//
//   - Grants: set the window of each channel. Credit that has been used is not revoked.
//   - Rate: limit the speed of a source. For [PID], this is the regulator. [Governor] sets
//     it under overload, with a latency goal, to at least twice the rate that credit
//     admits, so it can be ignored.
//   - Batch: limit the number of records that senders put into a batch, and that a source
//     reads at a time.
//   - Yield: after each turn, wait for an idle CPU. Cut batches to one turn.
//   - TimeSlice: after this time, let another task use the CPU.
//   - Pace.Share: after a batch of duration d, encode for d·share/(1−share). An idle task
//     encodes all the time.
//     Pace.BytesPerSecond: limit the speed of writing until Pace.Within after the capture.
//   - CheckpointCost: pass the highest value of all tasks to [Schedule].
//
// # Guarantees
//
// Every channel is granted at least one batch, whatever the goals are. So no channel
// starves, and a cycle of full channels cannot deadlock. No grant exceeds the configured
// window.
//
// Measurements of an impossible period, for example after a jump of the clock, are
// ignored. A lost observation only delays learning. Windows change only by more than 5 %.
// If the goals cannot be met, [Reason.Conflict] says which, and the governor comes as
// close as it can. Policies allocate memory only when the number of channels changes.
//
// Package credit counts the credit of channels. A policy knows nothing about other tasks
// except the grants of its neighbors.
package governor
