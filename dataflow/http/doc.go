// Package http takes webhooks and the batches of log shippers into a flow, and posts records to other services.
//
//   - [ReadJSON] adds a [Listener], which answers a request when a durable commit contains it. [ReadJSONValues],
//     [ReadForm], [Read] and [ReadFunc] do so for other bodies.
//   - A [Sender] has the signatures and challenges of a service, such as [Stripe] or [Slack].
//   - [PostJSON] sends records to an [Endpoint] when their commit is durable, in order for each key, and with an
//     idempotency key that is the same after any restart.
//
// Both directions know the signatures of Standard Webhooks. The files docs/connectors/http.md and
// docs/connectors/http-post.md have the guarantees, answers and limits.
//
// # Limits of a listener
//
// Headers may take 10 seconds and 32 KiB, and a port takes 4,096 connections. Each unanswered request counts toward
// MaxPending with 16 KiB and its decompressed body or its records. When an attempt has ended, the port answers 503
// for 30 seconds, or 3 in a cluster. It closes at once when the source moves to another node.
//
// The reason for a rejection is logged once a minute for each status. A 404 counts for all steps on the port,
// unless the path of one differs only in a trailing slash.
//
// Remembered IDs are state of the step NAME-once, in one subtask. A negative Remember removes that step. The
// counter reused_ids counts recent IDs that came with another body.
//
// RefuseReusedIDs answers 422 to a known ID with another body, if the ID is among the latest 10,000 since the flow
// started or moved.
//
// Answers wait for a checkpoint bucket, even with -copies-lag. With -batch they wait for the checkpoint of the next
// micro-batch. The latency since arrival includes the wait for Gather, but not that for the answer.
//
// # Retries of a sink
//
// The statuses 301, 302 and 303 are retried, because following them would turn POST into GET. With [RateLimit],
// Retry-After holds back all requests. With [AtOnce], an outage longer than -timeout fails checkpoints.
//
// A request that fails holds back the later ones of its key. With [Batch], it holds back the keys that share its
// requests: one in [Concurrency] of all. With a concurrency of 1, it holds back all records. After a change of these
// options, new records wait for all older ones.
//
// A dead letter is safe before the next record of its key is sent. While it cannot be stored, that key waits.
//
// After a crash, a refused record may be sent again, so it can end up both delivered and a dead letter.
//
// While the receiver denies new OAuth tokens, renewal slows down to one a minute. While the token server is down or
// refuses the client, the old token serves until it expires, and then requests wait.
//
// The sink's counters are requests, retries, refused and tokens. A signed request has its idempotency key as
// Webhook-Id.
package http
