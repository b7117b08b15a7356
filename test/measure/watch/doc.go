// Command watch measures what it costs to watch a served table, for the clients and for the job.
//
//	make measure NAME=watch
//	make measure NAME=watch FLAGS='-section crowd -clients 200'
//	make measure NAME=watch FLAGS=-quick
//
// The flow runs in its own process, and this one has the input and all clients. It needs Linux. The sections are:
//
//   - fresh: the time until a client has a change, beside the time until a lookup shows it.
//   - crowd: a job with many clients and some that have stalled, beside the same job without clients.
//   - stall: one long run of that, in which the job cuts the stalled clients off.
//   - list: the speed of listings, and commits while a large table is listed.
//
// The file test/measure/results/README.md has the method.
package main
