// Package plan (engine only; do not import) describes a flow as a graph of named steps, and as the plan by which it
// runs: chains of steps, the channels between them, and the tasks that run them.
//
//   - [Graph] is the flow as its author wrote it: a list of [Step] values with their [Input] edges.
//   - [Plan] is made from a graph by [Compile]. A [Vertex] is a chain of steps that one task runs, and an [Edge]
//     carries batches from one vertex to another. [Partitioning] says how an edge distributes records.
//   - [Assignment] says which tasks run each vertex, on which hosts, and which task owns each key group. [Assign]
//     returns the default.
//   - [Graph.Fingerprint] identifies a graph in all processes, whatever its parallelism.
//   - [Plan.Text], [Plan.Dot] and [Plan.MarshalJSON] print a plan.
//
// This prints the plan of a flow:
//
//	g, err := wordcount.Build(params)
//	p, err := plan.Compile(g, plan.Config{Parallelism: 2})
//	err = p.Text(os.Stdout)
//
// Compile is deterministic: the same graph and configuration give the same plan on every machine.
//
// The graph does not know the types of records, only the [operator.Shape] of batches. Package dataflow finds mistakes
// in flows while it builds their graphs.
package plan
