// Package http takes webhooks and the batches of log shippers into a flow, and posts records to other services.
//
//   - [ReadJSON] adds a [Listener], which answers a request when a durable checkpoint contains it. [ReadJSONValues],
//     [ReadForm], [Read] and [ReadFunc] do so for other bodies.
//   - A [Sender] has the signatures and challenges of a service, such as [Stripe] or [Slack].
//   - [PostJSON] sends records to an [Endpoint] when their checkpoint is durable, in order for each key, and with an
//     idempotency key that is the same after any restart.
//
// Both directions know the signatures of Standard Webhooks. The files docs/connectors/http.md and docs/connectors/http-post.md have the
// guarantees, answers and limits.
package http
