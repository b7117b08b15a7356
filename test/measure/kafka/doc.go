// Command kafka compares Flyball with Apache Flink and Kafka Streams on one broker. All read sales as JSON and write
// sums as JSON, exactly once. `make measure NAME=kafka` starts a broker and runs it.
//
// # Section windows
//
// Flyball and Flink add the sales up for each user and second, and take a checkpoint each second.
// A round starts a process of each engine. They take turns at four phases:
//
//  1. A backlog warms the engine up.
//  2. Another gives the CPU time for a record, and the throughput. It is one transaction, so it appears at once.
//  3. Sales arrive at half the throughput of the slower engine. The latency of a total begins when the sales that close
//     its window are due. It ends at a consumer of uncommitted records, or at one of committed records.
//  4. The process is killed and started again. The time ends at the first committed total of a new window.
//
// A total that is wrong, missing or committed twice ends the measurement.
//
// # Section fresh
//
// Each sale gives a record with the running sums of its user. Its latency begins when the sale is due, and ends at a
// consumer of committed records. No window delays it, so it shows the time that commits take.
//
// The engines run one at a time, and each round begins with another. A process warms up at the highest load. Then it
// gets each load, of which the first second does not count. A record that is wrong, missing, repeated or out of its
// user's order ends the measurement. After a median above two seconds, higher loads are skipped and count as +Inf.
//
// The input is partitioned by user, so Kafka Streams needs no repartition topic, which would cost it a second commit.
// It has two threads and a store in memory. Flink has a parallelism of 2 and its state on the heap.
//
// The directory -out gets fresh.md, and the medians of the rounds in fresh-p50.svg and fresh-p99.svg.
package main
