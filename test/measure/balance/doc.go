// Command balance compares a spatial flow that balances itself with the same flow on a static grid, as hotspots move.
//
// A trial starts four nodes of a cluster in one process. They talk over TCP on the loopback interface. Each node runs
// one subtask of a step that matches points with about 1,000 standing areas, on a grid of 64 by 64 tiles. The static
// grid gives each node a quarter of the rows.
//
// The step takes a service time for each point by waiting, one point at a time. So each node is as fast as a machine of
// its own, however few CPUs there are. The section "processor" computes instead of waiting.
//
//	bin/measure/balance
//	bin/measure/balance -runs 1 -hotspot gaussian -section throughput,latency
//
// The sections:
//
//   - throughput: the source emits points as fast as the flow takes them.
//   - latency: the source emits points at half the rate that four nodes can serve. A latency counts from the time at
//     which the point was due.
//   - processor: as throughput, with a step that computes.
//
// All jobs have the goal of the flag -latency, which keeps queues short.
//
// TestSurvey runs the trials that wait in virtual time, over a network in memory. Its results do not depend on the load
// of the machine, and leave out the time of CPUs and disks.
//
// Trials that wait run in pairs, with and without balance, in processes of their own. Trials that compute run one after
// the other.
package main
