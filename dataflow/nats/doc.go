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
// Other messages vanish from the middle of a stream: by a rollup, their own time to live, a purge of one subject, or a
// request to delete them. A source without filters counts them as "removed", unless they were published before its
// first start. A source with filters cannot tell them from other subjects.
//
// Two kinds of holes are no loss: those of a mirror with a filter, and those of a limit for each subject, which are
// counted as "replaced". In such a stream, deletions and purges look the same and go unnoticed, and so does what a
// mirror has missed of its origin. A hole at its start ends the flow only if max_age, max_msgs or max_bytes can have
// been reached. For max_bytes, each replaced message is taken to have had the size max_msg_size, or else max_payload.
//
// # Metrics
//
// The gauge lag has the number of sequences that a source has yet to pass, including those of other subjects, and
// lag_seconds the age of its next message. The counters are expired, removed, replaced, removals, bad_headers and
// reconnects, and for a table swept.
package nats
