// Package nats reads and writes NATS JetStream, from version 2.9.
//
//	orders := nats.ReadJSON[Order](g, "orders", p.NATS.Stream("ORDERS", "orders.eu.>"))
//	prices := nats.ReadTableJSON[Price](g, "prices", p.NATS.Bucket("prices"))
//	jobs := queue.ReadJSON[Job](g, "jobs", p.NATS.Consumer("JOBS", "flow"))
//	queue.WriteJSON(alerts, "alerts", p.NATS.Subject("alerts"))
//
// [Read] reads a stream by sequence, exactly once, and [ReadTable] a key-value bucket. Both keep their position in the
// flow's checkpoints, and leave nothing on the server. A [Consumer] and a [Subject] are drivers for package queue.
//
// # Removed messages
//
// The limits of a stream and a purge remove its oldest messages. If the stream then begins behind the position of a
// source, the flow ends; see [SkipExpired]. The server does not tell which subjects it has removed. So a source with
// filters also ends if all of them were others. Its position passes other subjects several times a second.
//
// Other messages vanish from the middle of a stream: by a limit for each subject, a rollup, their own time to live, a
// purge of one subject, or a request to delete them. A source without filters counts them as "removed", unless they
// were published before its first start. A source with filters cannot tell them from other subjects. If a stream has a
// limit for each subject and no other, all removals count as being of this kind.
//
// # Metrics
//
// The gauge lag has the number of sequences that a source has yet to pass, including those of other subjects, and
// lag_seconds the age of its next message. The counters are expired, removed, bad_headers and reconnects, and for a
// table swept.
package nats
