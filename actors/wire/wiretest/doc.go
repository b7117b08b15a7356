// Package wiretest (engine only; do not import) tests implementations of [wire.Network].
//
//   - [Run] checks that an implementation keeps the promises of package wire.
//   - [Connect] connects hosts by the implementation, and [Cut] breaks a connection.
//   - [Host] is a receiver that checks everything it gets. It is also for tests of further promises.
//
// In the test of an implementation:
//
//	wiretest.Run(t, func(t *testing.T, names ...string) ([]wire.Network, wiretest.Cut) { … })
//
// The tests wait for events and never for a period of time. They do not test when a peer counts as lost, because
// package wire leaves that to implementations.
package wiretest
