// Package control keeps the cluster state: which jobs there are, on which nodes they run, and which of their
// checkpoints are complete. It is built on hashicorp/raft.
//
// Its types:
//
//   - A [Control] is the part of one node in the Raft group.
//   - A command proposes a change, and becomes a log entry. It contains the epoch that its caller knows, and is refused
//     if that is outdated.
//   - The state is the result of all commands. Each node has a replica.
//   - A [Node] describes a node that is there. Servers may have a vote; other nodes only follow.
//
// The first of three servers:
//
//	c, err := control.New(control.Config{
//		Name: "a", Address: "a:7400", Dir: "data/control", Expect: 3, Server: true,
//		Listener: network.Listen("control"), Open: open, Log: log,
//	})
//	defer c.Close()
//	c.SetNodes(nodes) // the results of c.Self on the other nodes
//	err = c.Apply(ctx, &controlv1.Command{Decision: &controlv1.Command_StartRun{StartRun: &controlv1.StartRun{
//		Name: "flights", ExpectRun: 4, Lead: "a", Nodes: []string{"a", "b"}, Reason: "node c was lost",
//	}}})
//
// In the protobuf messages, an epoch of a job is called a run: Job.run is the number of the current epoch, and StartRun
// begins the next one.
//
// # Guarantees
//
// A committed entry is on the disks of a quorum, and stays. The voters are the largest odd number of servers, up to
// five: three survive the loss of any one, five of any two. With two servers one votes, and nothing is committed while
// that is lost.
//
// The epochs of a job have rising numbers, and only the current one completes checkpoints. A caller may repeat a
// command if it does not know the result.
//
// When the leader is lost, another one is elected within two seconds, within half a second after [Control.ReportLost],
// and at once after [Control.TransferLeadership]. Callers wait for that long and notice nothing else. On slower
// networks ([Config.Timeouts]) it takes a multiple of that: "lan" is for round trips of up to 300 ms, "wan" for up to
// 500 ms.
//
// A cluster begins once. A node whose disk was lost is a new one, and never votes in place of the old one.
//
// Entries, votes and snapshots have checksums, and a node neither applies nor sends what does not match them. If it
// finds damage at its start, it sets its log aside and is a new node, too (rejoin.go). A cluster whose quorum is lost
// for good goes on as another cluster, from the log of one node ([Survivor]).
//
// # Elsewhere
//
// Package member finds out which nodes there are. Package node acts on the state, and package place prepares the
// commands that follow from the loss of a node. Nothing large is stored here, and nothing that changes often.
//
// The package belongs to the engine: programs do not import it.
package control
