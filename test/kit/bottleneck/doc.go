// Package bottleneck has flows with one known slow part, for tests of the code that names it.
//
//   - A [Case] is a flow of a source "in", a keyed step, a step "work" and a sink "out", with the expected answer.
//   - A [Verdict] is an answer without its numbers.
//
// This runs each of them:
//
//	for _, c := range bottleneck.All() {
//		job, stop := c.Start(t, 100*time.Millisecond)
//		…
//		stop()
//	}
//
// Cases that only wait can run in virtual time. Those that compute need real time.
package bottleneck
