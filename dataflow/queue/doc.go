// Package queue reads from and writes to message brokers that take acknowledgements. It has no client: the modules
// dataflow/brokers and dataflow/nats have drivers for RabbitMQ, MQTT, Redis Streams and NATS.
//
//	orders := queue.ReadJSON[Order](g, "orders", p.Rabbit.Queue("orders"))
//	queue.WriteJSON(alerts, "alerts", p.MQTT.Topic("alerts"))
//
// # Reading
//
// [Read] acknowledges a message only after a commit contains it, and extends its lease until then. So a crash loses
// nothing, but a message that was committed and not yet acknowledged comes again. The flow is at least once, or with
// [Deduplicate] exactly once within a stated time.
//
// A source has one consumer, so messages keep the order of their delivery. It asks for a commit when half of its
// [Window] is unacknowledged. If the messages of a window do not fit its buffer, it stops reading, or subscribes again
// with a smaller one. While the broker is away it reconnects, and the rest of the flow goes on.
//
// If the driver sets [Terms.MaxDeliveries], the source fetches few returned messages ahead. So restarts use up only the
// deliveries of a message that ends the flow, but a second restart may change the order of the others.
//
// The gauge lag has the number of waiting messages, lag_seconds the age of the oldest, and unacknowledged the part of
// the window in use. The counters are redelivered, removals and reconnects. With [Deduplicate], redelivered_late counts
// the repeats that have come behind the watermark.
//
// # Writing
//
// [Write] keeps records in an outbox until their commit is durable, and then publishes them in order. A failure may
// repeat messages of that commit, under the same IDs.
//
// # Writing a driver
//
// A driver implements [Queue] and [Consumer] for reading, and [Target] and [Publisher] for writing. It only translates
// these calls for its client. Reconnecting, memory, formats and guarantees are left to this package. The file
// docs/connectors/custom.md has an example.
package queue
