// Package stack is a simulator: it runs whole nodes of a cluster on virtual time, with faults that a seed draws.
//
// Gossip, Raft, links, replicas, the engine and its stores are those of the product. The network and the durability of
// disks are simulated. Flows and their oracles come from package test/draw.
//
//	go test -tags system ./test/system/stack    # a short search, and the stories in testdata
//	make stress NAME=stack N=1000               # a long search, also of stories with watchers
//	make stress NAME=planted                    # the first seed that finds each planted bug
//	make measure NAME=scale                     # what a node pays among 10, 30 and 100
//	go test -tags system ./test/system/stack -run Seeds -from 7 -seeds 1 -histories /tmp    # writes /tmp/7.log
//
// # Stories
//
// A seed always draws the same story, which prints as a script. Times are in milliseconds, but encode and then are in
// microseconds, and thresholds in nanoseconds:
//
//	cluster nodes=4 servers=3 zones=2 copies=1 network=lan udp noise=17 encode=500 fill=150
//	thresholds control.snapshot-entries=4 link.part-bytes=48
//	job x parallelism=2 interval=500 bucket spill acks via=n3
//		read a seed=1 splits=2 keys=8 records=50 active=4095 sticky
//		s1 = Upsert a
//		write s1 memory
//	after 700 power who=caught also=zone at=published tear down=1200
//	after 40 cut who=raft how=deaf for=3000
//	after 0 rot in=state how=volume saved idle
//	end who=lead how=mute
//
// The word at sets a trap at a point of package failpoint or env, and who names a node or a role. The table kinds in
// faults_test.go has all faults. A story that fails is shrunk. To keep it as a test, put it into testdata.
//
// The thresholds come from package test/kit/threshold, and let small jobs take the paths of large and old ones. The
// words encode and fill give a duration to each slice of a checkpoint and to each key group of a backfill. A fault
// with the word idle meets a calm cluster whose jobs have no input, and the cluster must get over it without any.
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
//   - Sources and sinks hear only of checkpoints that are confirmed and, with a bucket, uploaded. An idle job has
//     acknowledged all its input.
//   - With the word commits, they also hear of commits between checkpoints. Each later attempt finds these, and an
//     attempt publishes none beyond the point at which a later one has resumed.
//   - Without a fault each request is answered, and each stop takes its final checkpoint. A single request to idle
//     jobs succeeds.
//   - The watchers of served tables, which use all nodes, have the table of each commit that they see, and in the end
//     that of the last one. Package test/draw/watch has the rules, and judges them after the drain.
//   - Damage of one copy of the state reaches no other machine, and each segment keeps a good copy.
//   - A job leaves a node on which its step fails, and says why. A copy of a running node is refused, and harms nothing.
//
// # The end
//
// After the faults only a quorum is healed, which must take a new job and go on with the others. Then all nodes return:
//
//  1. The right servers must vote. Each segment of the latest checkpoint and of the savepoints must be readable on
//     enough disks, in two zones if there are two. If nodes scrub often, that includes a copy that was damaged.
//  2. These checkpoints are exported, and buckets are copied.
//  3. The jobs read the rest of their input, and are drained and forgotten. The nodes must keep none of their files,
//     descriptors, connections, goroutines or flows.
//  4. A single process resumes from each export and bucket. Its output must complete what the cluster had committed
//     with that checkpoint.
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
// test/released runs real ones. A story damages at most one copy of the state, and loses no disk after that. No bucket
// is written behind; test/draw has those.
package stack
