// Package stack is a simulator: it runs whole nodes of a cluster on virtual time, with faults that a seed draws.
//
// Gossip, Raft, links, replicas, the engine and its stores are those of the product. The network and the durability of
// disks are simulated. Flows and their oracles come from package test/draw.
//
//	go test -tags system ./test/system/stack    # a short search, and the stories in testdata
//	make stress NAME=stack N=1000               # a long search
//	make stress NAME=planted                    # the first seed that finds each planted bug
//	make measure NAME=scale                     # what a node pays among 10, 30 and 100
//	go test -tags system ./test/system/stack -run Seeds -from 7 -seeds 1 -histories /tmp    # writes /tmp/7.log
//
// # Stories
//
// A seed always draws the same story, which prints as a script. Times are in milliseconds:
//
//	cluster nodes=4 servers=3 zones=2 copies=1 network=lan udp noise=17
//	job x parallelism=2 interval=500 bucket spill via=n3
//		read a seed=1 splits=2 keys=8 records=50 active=4095 sticky
//		s1 = Upsert a
//		write s1 memory
//	after 700 power who=caught also=zone at=published tear down=1200
//	after 40 cut who=raft how=deaf for=3000
//	end who=lead how=mute
//
// The word at sets a trap at a point of package failpoint or env, and who names a node or a role. The table kinds in
// faults_test.go has all faults. A story that fails is shrunk. To keep it as a test, put it into testdata.
//
// # Rules
//
// These are checked whenever a node does something that could break one:
//
//   - A term has one leader, and a node one vote in it. A node starts with the term, vote and entries that it has
//     promised. Nodes have the same state at the same index.
//   - Only the current epoch confirms checkpoints, and no epoch is opened twice or by an outdated process.
//   - Output is of confirmed checkpoints, is never wrong, repeated or withdrawn, and in the end is whole.
//   - No job fails, but for one that ends its processes, which must. Without a fault no job restarts, no node ends,
//     and none is taken for lost.
//   - With one useless node, all jobs commit again within 30 seconds, or later with -network.
//
// The last phase heals only a quorum, which must take a new job and go on with the others.
//
// # Hits
//
// Each fault, trap, rule and point counts its hits. With -long the short search fails unless it has had every kind of
// fault and the usual branches. One of 500 seeds or more fails unless it has had all; see hits_test.go. The patches in
// testdata/planted are bugs that a search of 100 seeds is to find.
//
// # Limits
//
// A seed does not fix the order of goroutines, so a story that has failed may pass; the table of planted bugs says how
// often. Virtual time stands still while a goroutine waits for a mutex, so a disk hangs at the engine's points before a
// volume, and a replica on its way to the keeper. The timers of a paused process go on. A skewed clock is that of the
// node, not that of its tasks. Two builds differ in their identity and in the names of steps with an alias; package
// test/released runs real ones.
package stack
