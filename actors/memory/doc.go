// Package memory (engine only; do not import) enforces the memory goal (-memory). All decisions about it are made here;
// tasks, hosts and the command line report sizes and obey.
//
//   - Before a job starts, [Divide] divides the goal into a [Bound], or refuses it (bound.go).
//   - While it runs, tasks report their keyed state to the [State] of their host. It stops the job when the state has
//     outgrown its part (limit.go). With a disk, an [Account] tells each backend when to evict (budget.go).
//   - The heap has more than tasks can count. A [Controller] watches it, and sets the garbage collector (gc.go), lowers
//     the budget of tables (steering.go), and says when neither is enough.
//
// Only state.go, budget.go, controller.go and runtime.go share memory between goroutines or read the runtime. The
// others are pure.
//
// The garbage collector belongs to the program. Its settings change only while a controller from [NewController] runs,
// as one does for the command line. The user's GOGC stays, and so does GOMEMLIMIT unless the goal is lower.
package memory
