// Package host (engine only; do not import) runs the tasks that a job has on one node. Only this package imports the
// actor library.
//
//   - A [Host] runs the tasks of one attempt after the other, and keeps their state. It carries out the requests of
//     package actors/message.
//   - An [Exchange] connects the hosts of a node, one for each job, with the other nodes.
//
// The leader of a job sends the same requests to near and far hosts:
//
//	answer, err := h.Ask(ctx, "b", order) // a message.Deploy
//	answer, err = h.Ask(ctx, "b", message.Start{Generation: 3, Stores: stores})
//	answer, err = h.Ask(ctx, "b", message.Halt{Timeout: time.Second})
//
// # Guarantees
//
// No task or goroutine of an attempt outlives it: Halt returns when they have ended, or returns an error. A host
// that loses the leader ends its tasks without a request. If a host cannot reach another one, or receives invalid
// data from it, the attempt ends with an error that names that host.
//
// Packages actors and lead decide when an attempt starts and ends. Package cluster/link is the network. This
// package belongs to the engine: programs do not import it.
package host
