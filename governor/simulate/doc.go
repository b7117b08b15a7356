// Package simulate (engine only; do not import) runs models of flows with the policies of package governor. It is a
// discrete-event simulation without a clock or goroutines. It is used to test the stability of policies and to plan
// capacity.
//
// The main types:
//
//   - [Flow] is a graph of [Stage] values with service times, selectivity, skew and
//     [State]. A [Load] feeds its sources.
//   - [Checkpointing] determines when checkpoints are taken and what they cost.
//   - [Tier] determines what a miss costs, and [MissRatio] how many records miss.
//   - [Duration] and [Size] are times and bytes that can have units in JSON. Fields
//     without a JSON name can only be set by programs.
//   - [Spec] combines these with a policy. [Run] returns a [Result].
//   - [MicroBatch] models another kind of engine. It forms a batch in every interval and
//     processes one batch after the other, some of them with a checkpoint.
//
// An example:
//
//	r, err := simulate.Run(simulate.Spec{
//		Flow: flow, Checkpoints: simulate.Checkpointing{Interval: simulate.Duration(10 * time.Second), Encode: 200e6},
//		Policy: func(p simulate.Place) governor.Policy { return governor.New(p.Config(goals)) },
//	})
//	fmt.Println(r.Throughput, r.Inside.P99, r.Within)
//
// # The model
//
//   - A task works on one item at a time.
//   - A batch uses credit until it has been processed. A sender without credit waits, and
//     so does everything else that it has to send.
//   - Barriers need no credit and never overtake batches. During an alignment, channels
//     are blocked.
//   - A task encodes state between batches. All tasks share one disk, and are slower while
//     it writes.
//   - Misses prolong a batch. They do not compete with checkpoints for the disk.
//   - Records arrive at a source whether or not it can read them, so latency includes the
//     time that they wait.
//
// The same specification always gives the same result, and no records are lost.
//
// Each task has a CPU of its own. Garbage collection, networks and failures are not
// part of the model, and neither is [governor.Schedule]: checkpoints begin at the given
// interval, or without a pause if they take longer. A job with a governor would take fewer.
//
// # Misses
//
// Misses are those of a cache of the most recently used entries, by Che's approximation. Keys are drawn
// independently. A miss adds its CPU time. Each 64 records with any miss wait for the latency once, or for 4 KiB a
// miss at the task's share of the bandwidth if that takes longer.
package simulate
