// Package report shows people and monitoring systems how a job is doing.
//
//   - [Number], [Bytes], [Duration] and others format numbers for messages and tables. They are rounded for reading;
//     programs should read the metrics.
//   - [Pace] and [Summary] describe a run in one line, while it runs and when it is over.
//   - [Picture] draws a run as an SVG file: rates, latency, credits and checkpoints over time.
//   - [JobCollector] and [Workload] render the status of a job as Prometheus metrics and as JSON. [NodeCollector] has
//     the metrics of a node.
//   - [Explain] names the bottleneck of a job as text and as JSON.
//
// For example:
//
//	report.Number(int64(1234567)) // 1.23M
//	report.Bytes(3 << 20)         // 3.0 MiB
//	report.Count(2, "task")       // 2 tasks
//
// The package opens no sockets and no files, and it serves no requests; package api does.
//
// The package belongs to the engine: programs do not import it.
package report
