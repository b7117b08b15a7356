// Package replica (engine only; do not import) keeps replicas of state directories on other nodes, so that a lost disk
// loses no checkpoint.
//
// The main types:
//
//   - [Sender] sends the changes of a state directory to another node.
//   - [Receiver] stores the replicas that other nodes send. [Info] describes one of them.
//   - [ErrorFilter] keeps errors of repeated attempts from filling the log.
//
// On the node that stores replicas, and on the owner of the state:
//
//	receiver, err := replica.NewReceiver("copies", network.Listen("replica"), log)
//
//	sender := replica.NewSender(replica.Config{Job: "wordcount", Store: store.ID(), Epoch: 7, Open: open})
//	err := store.AddReplica(sender) // from now on, published checkpoints are durable in the replica, too
//
// After the loss of the owner:
//
//	store, err := receiver.Open("wordcount", id)
//	m, damage, err := store.Latest(nil)
//
// # Guarantees
//
//   - Changes for which Sync has returned survive the loss of the owner's disk, and a power cut on the receiving node.
//   - A replica is always in a state in which its owner was, wherever a crash has interrupted the two.
//   - A Sender fails if the receiver makes no progress for [Config.Timeout]. It never blocks longer.
//   - Only one sender writes a replica. Each owner of a state directory has an epoch, and the receiver refuses lower
//     ones. [Receiver.Open] disconnects the sender before it opens the replica.
//   - The receiver verifies its connected replicas once an hour. It removes a damaged one, and the sender fails.
//
// Verification reads at most 4 MiB a second. The owner verifies what it sends, and a damaged byte fails the sender
// before the file takes the place of another.
//
// # Frames and certificates
//
// A sender sends frames: a header, and bytes that are to be written to a file. The receiver copies the bytes to the
// file without looking at them, and answers only if it is asked to sync. So it takes little CPU time, which
// matters because every node stores replicas for others. The idea is from Tailwind (Taleb and others, USENIX ATC
// 2018), which uses network cards for it.
//
// The receiver stores the headers as certificates. They contain checksums, by which it recognizes torn writes after a
// crash; see certificates.go.
//
// # Jobs that do not run
//
// [snapshot.ReplicateDir] sends a closed state directory or a stored replica. [Receiver.StateDir] returns the path of
// a replica, and [Receiver.Change] changes one. Unlike [Receiver.Open], both admit senders of the same epoch
// afterwards.
//
// # Shared directory
//
// Nodes may share a directory, for example on NFS. Each of them has a [Receiver] for it, whose senders are all in
// the same process:
//
//	shared, err := replica.NewReceiver("/mnt/copies", nil, log)
//	sender := replica.NewSender(replica.Config{…, Open: shared.Dial})
//
// If a node opens a replica to which another node is writing, it raises the epoch in the directory. The other node
// reads the epoch before it acknowledges, replaces or removes anything, and then fails. Bytes that it has appended
// meanwhile are not certified, and are cut off later.
//
// # Elsewhere
//
// Package stores decides which node keeps which replicas and when one is replaced. Package actors/snapshot
// reads segments.
package replica
