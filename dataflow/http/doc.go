// Package http takes webhooks into a flow, and posts records to other services.
//
//   - [ReadJSON] adds a [Listener], which answers a request when a durable checkpoint contains it.
//   - [PostJSON] sends records to an [Endpoint] when their checkpoint is durable, in order for each key, and with an
//     idempotency key that is the same after any restart.
//
// Both know the signatures of Standard Webhooks. The file docs/http.md has the guarantees, answers and limits.
package http
