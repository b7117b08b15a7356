// Package fabric (engine only; do not import) connects hosts within one process, as cluster/link does between machines.
// It is for tests.
//
// A [Fabric] has nodes. Each [Node] is the [wire.Network] of one host. To connect two hosts, break the connection and
// restore it:
//
//	f := fabric.New(seed, "a", "b")
//	a, b := f.Node("a"), f.Node("b")
//	a.Serve(receiver)
//	b.Serve(other)                     // both receivers get Joined
//	f.Cut("a", "b", errors.New("why")) // both receivers get Lost
//	f.Join("a", "b")
//	f.Close()
//
// Everything is encoded and decoded again. Messages stay in order, and so do the frames of a channel. Otherwise the
// order is random and depends on the seed. [Fabric.Hold] delays everything that one node sends to another, for tests
// that need a certain order.
package fabric
