// Command kafka compares Flyball with Apache Flink on one broker. Both read sales as JSON, add them up for each user
// and second, and write the totals as JSON, exactly once. `make measure NAME=kafka` starts a broker and runs it.
//
// A round starts a process of each engine. They take turns at four phases:
//
//  1. A backlog warms the engine up.
//  2. Another gives the CPU time for a record, and the throughput. It is one transaction, so it appears at once.
//  3. Sales arrive at half the throughput of the slower engine. The latency of a total begins when the sales that close
//     its window are due. It ends at a consumer of uncommitted records, or at one of committed records.
//  4. The process is killed and started again. The time ends at the first committed total of a new window.
//
// A total that is wrong, missing or committed twice ends the measurement.
package main
