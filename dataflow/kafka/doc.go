// Package kafka reads flows from topics of Apache Kafka and writes them to topics, exactly once.
//
//   - [Cluster] describes how to connect to the brokers. It can be a field of a flow's parameters.
//     [Cluster.Topics] and [Cluster.TopicsMatching] select several topics for one source.
//   - [Read], [ReadJSON] and [ReadFunc] are sources. They take the options [From], [UntilEnd],
//     [Group], [RecordTime] and [Uncommitted], and those of package dataflow.
//   - [ReadTable], [ReadTableFormat] and [ReadTableFunc] read compacted topics as tables.
//     [ReadChanges] reads the changes of a database that Debezium writes. A [Change] is a record of
//     such a topic.
//   - [Write], [WriteJSON] and [WriteFunc] are sinks. They take the options [AtLeastOnce],
//     [CommitAtCheckpoints], [Timeout], [Heal], [Compression], [PartitionBy] and [ShareValues].
//   - A [Converter] changes records between a topic and the functions that decode or encode them, see
//     [BeforeDecode] and [AfterEncode]. Package chunks sends files, and encrypts them so.
//   - [ReadFormat] and [WriteFormat] are a source and a sink of values in any format, such as
//     [format.CSV]. [ReadWithKeys], [ReadTableWithKeys], [ReadChangesFormat] and [WithKeyFormat] also
//     take a format for the keys; see [Formats].
//   - A [Record] is a record of a topic with its key, headers and place.
//   - A [Transaction] is a transaction that a flow has left open. Package transactions has commands
//     for them.
//
// This reads orders from one topic and writes totals to another:
//
//	orders := kafka.ReadJSON[Order](g, "orders", p.Kafka.Topic("orders"), kafka.RecordTime[Order](time.Minute))
//	...
//	kafka.WriteJSON(totals, "totals", p.Kafka.Topic("totals"), customer)
//
// # Reading
//
// A partition is a split, so its records stay in order up to the first step that redistributes
// them. The flow stores its positions in its own checkpoints. It joins no consumer group, so there
// is no rebalancing. With [Group] it also commits its positions to a consumer group, for tools that
// show the lag.
//
// Only committed records are read. It is an error if records have expired before they were read, or
// if the topic was deleted and created again; the flow never resets a position by itself.
// Partitions that are added later are read from their start.
//
// A source has one client on each host. While brokers do not answer, or an open transaction hides
// records, the step waits, and its status names the broker or the transaction.
//
// # Writing
//
// Each subtask writes one transaction for each commit of the flow, and ends it when that is durable.
// Records that wait start a commit, unless a sink of the flow commits only at checkpoints.
// Consumers of committed records see each record once, and the records of a key in order.
// If a process crashes after a transaction was prepared, any process can commit the transaction,
// even with another parallelism.
//
// The broker aborts a transaction that is open for longer than its timeout, see [Timeout]. If a
// flow is down for longer between a checkpoint and its commit, the next run writes the records
// again if [Heal] allows it. Otherwise it stops with an error that says how many records are lost.
//
// If a value cannot be encoded, or the topic does not accept its record, for example because it is
// too large, dataflow.OnRefused decides whether the flow fails or drops it.
//
// A flow can go back to an earlier checkpoint if it writes to a new topic. To write to the same
// topic again, start with -allow-repeats, or set the field RepeatFrom of the [Cluster].
// That is not needed if the sink has written nothing since the checkpoint, and has run in one process
// under the same name.
//
// # Connections
//
// All connections of a process share one OAuth token. It is renewed when a connection needs it and half
// of its lifetime has passed. While the endpoint is down, the old token is used until it expires.
//
// To read from a replica in the same rack, brokers need broker.rack and replica.selector.class. All
// hosts of a job use the same rack. If only some brokers are down, a start waits up to 30 seconds for
// the others to take over.
//
// Passwords and certificates are read for each connection. Once a step has logged in, it waits if a
// login fails. If its client has given up a request by then, the flow restarts until the login succeeds.
//
// # Requests
//
// A source needs Metadata, ListOffsets and Fetch, and for [Committed] also FindCoordinator and
// OffsetFetch. A sink needs Metadata and Produce. For transactions it needs FindCoordinator,
// InitProducerId, EndTxn and, before Kafka 4.0, AddPartitionsToTxn. It checks an uncertain commit with
// ListOffsets and Fetch. [Cluster.Transactions] needs ListTransactions and DescribeTransactions.
//
// All other requests are advisory. If a service refuses one in any way, or does not answer it within
// seconds, the flow goes on without it:
//
//   - DescribeConfigs for a broker: a [Timeout] that is too long is refused at the start, but not by plan.
//   - DescribeConfigs for a topic: the sink assumes Kafka's default limits, or [MaxMessageBytes]. A source
//     does not read a topic again whose first records are gone, even if it is compacted.
//   - ListTransactions: the sink computes the transactional IDs of earlier runs, and fences them one by
//     one. It can miss some if it has no notes of the last run and the checkpoint has no transaction,
//     above all after a change of the prefix. They hide later records until their timeout, and a sink
//     with one topic warns of that. [UntilEnd] waits a second for commits that are under way.
//   - DescribeProducers and DescribeTransactions: a source does not name the transaction that it waits for.
//   - OffsetForLeaderEpoch: a source warns that it may not notice if brokers lose records.
//   - OffsetCommit: the log has an error, and the [Group] shows no progress.
//   - InitProducerId with [AtLeastOnce]: a request that is repeated may repeat its records.
//
// # Details of sources
//
// If no topic matches a pattern at the first start, the flow warns and waits. With [UntilEnd], [Latest]
// or [Committed] it fails. [UntilEnd] ends before a transaction that is open when the flow begins.
// [SkipExpired] does not apply to an offset beyond the end of a partition.
//
// dataflow.Advance moves a partition's watermark only while the partition is at its end, so neither
// behind an open transaction nor in an outage.
//
// The latency since arrival counts from a record's timestamp, which the producer may have set to an
// event time. To count from the broker's clock, give the topic message.timestamp.type=LogAppendTime.
// Records without a timestamp and sources with [UntilEnd] are not counted.
//
// In [ReadChanges], a time without a zone counts as UTC. A string field gets 12.50 for a decimal,
// 2026-03-04 for a date, RFC 3339 for a timestamp, 17:05:06.5 for a time and 0011 for bits. A value
// that its field cannot hold, such as infinity or NaN, is handled by dataflow.OnError.
//
// If partitions that the flow is not reading fill a source's buffer, their records are fetched again
// later. A buffer can be exceeded for a moment by a batch or record larger than a quarter of it, and by
// one fetch after the records of an uncompressed topic have become much smaller.
//
// # Details of sinks
//
// An empty key is a key; a nil key is none. A sink notices new partitions within 30 seconds, and each
// subtask changes over at a commit, or at once with [AtLeastOnce]. A sink may change to
// [AtLeastOnce] between two runs. If it has waited for brokers for longer than [Timeout], the flow
// restarts from its last checkpoint.
//
// A sink checks each record against the topic's max.message.bytes, cleanup.policy and limits on
// timestamps. Sizes count before compression. If the topic has its own compression.type, the sink
// leaves 1.6% for the broker, because data that does not compress grows. If the configuration changes,
// the flow restarts once.
//
// [Heal] writes each record to its old partition. After an outage longer than
// transactional.id.expiration.ms, one healed record of each transaction has the header flyball-healed.
// If -memory leaves no room for Heal, the sink exceeds its buffer, and the log warns of it.
//
// For some seconds after a broker starts, [Cluster.Transactions] may be incomplete.
//
// Brokers forget transactions after a week, so the sink also notes its commits on the host that made
// them. If a cluster job resumes on another host after that week, it stops. Rename the sink, and start
// once with -drop-state.
//
// If a Kafka 4.4 broker shuts down during a commit, the transaction can stay open in unreplicated
// partitions and block consumers. kafka-transactions.sh find-hanging shows it.
//
// # Cost of a commit
//
// A transaction adds a marker, which takes an offset, to each partition that it has written. A sink
// with [AtLeastOnce] starts no commit, because its records are visible at once; other sinks keep their
// pace.
//
// A subtask takes turns with about four transactional IDs, however often it commits. Since Kafka 4.0,
// an ID gets a new producer ID after 32,767 transactions; brokers forget the old one after
// producer.id.expiration.ms.
//
// Only the first commit after a checkpoint waits for the sink's own files. If brokers are slow to write
// markers, they delay the next transaction of an ID by add.partitions.to.txn.retry.backoff.ms, 20 by
// default.
package kafka
