// Package capacity plans the capacity of flows that do not run yet. It simulates a described flow under several
// policies and reports the throughput and latency to expect, and how many subtasks each stage needs.
//
//   - A [Plan] describes a flow as JSON: its stages, load, state, checkpoints and goals.
//   - A [Report] compares the policies and shows how busy each stage will be.
//
// For example:
//
//	p, err := capacity.Read(file)
//	report, err := p.Run()
//	report.Write(os.Stdout)
//
// A plan:
//
//	{"stages": [
//	   {"name": "orders", "load": {"rate": 40000, "burst": 0.5, "cycle": "1s"}},
//	   {"name": "totals", "inputs": ["orders"], "parallelism": 4, "record": "40us",
//	    "state": {"touched": "200B", "working": "500MB", "size": "2GB"}},
//	   {"name": "store", "inputs": ["totals"], "record": "5us"}],
//	 "checkpoints": {"interval": "10s", "encode": "300MB", "disk": "200MB", "sync": "20ms"},
//	 "goals": {"latency": "500ms"}, "policies": ["none", "pid", "governor"]}
//
// Sizes and speeds are in bytes and bytes per second, and may have units. Times are Go durations.
//
// A flow that runs in micro-batches has an interval between batches and none between checkpoints. The following field
// takes a checkpoint with every tenth batch:
//
//	"microBatch": {"interval": "1s", "every": 10, "fixed": "50ms"}
//
// Such a flow is simulated as a single server that is as fast as the flow's busiest subtask and has constant input.
//
// # Tiers
//
// State that is larger than its memory misses; see [State]. A [Tier] says what a miss costs, and a [Sweep] lists other
// values to try:
//
//	"state": {"size": "20GB", "keys": 200000000, "memory": "4GB", "skew": 0.9}
//	…
//	"tier": {"latency": "100us", "bandwidth": "1GB", "cpu": "15us"},
//	"sweep": {"memory": ["2GB", "8GB"], "latency": ["2us", "1ms"], "bandwidth": ["100MB"]}
//
// With [Plan.Measured], the tier may be a measured one, and the report has a [CheckpointPrediction] for each of those.
//
// The same plan always gives the same report. Unknown fields are errors.
//
// The package measures nothing. Take service times from a trial run, for example from the metric
// flyball_task_service_rate. Package governor/simulate documents the simulation.
//
// An entry takes its encoded size and 55 bytes in memory, and 6 bytes if it is evicted.
//
// A measured tier has the wait of a miss alone as its latency, and the CPU time of a miss among 64. Its bandwidth
// follows from what those still wait. One task shows that badly, so set bandwidth for a flow with many.
//
// Checkpoints and restores lie on a line through the smallest and the largest measurement, without the waits for a
// CPU. The column CHECKPOINT is for the changes of one interval. A restore that must evict takes more.
//
// The package belongs to the engine: programs do not import it.
package capacity
