//go:build system

// Package e2e tests Flyball from outside. Its tests run flows and nodes as processes, kill them, damage their files,
// cut their connections, and compare what they write with an oracle that is computed without Flyball.
//
//	go test -tags system ./test/system/e2e
//	go test -tags system ./test/system/e2e -long
//	go test -tags system ./test/system/e2e -run TestCrash -trials 500 -seed 7
//	go test -tags system ./test/system/e2e -run TestChaos -chaos -trials 60 -nodes.faults 'killed|wiped'
//	go test -tags system ./test/system/e2e -run TestElastic -elastic.keys 1000000 -elastic.rate 0 -long -v
//
// `make stress` has long runs of these tests. TestDiskErrors needs strace. Full disks, power cuts and TestChaos need
// root.
//
// The main types, all in test files:
//
//   - A child says what one process does; package process starts it.
//   - An oracle has the lines that a flow must write.
//   - A killedRun is a copy of the files that a killed flow left behind. Tests damage it and start the flow again.
//   - A testCluster is a set of nodes on a network that a test can break.
//   - A trap holds a node at a fault point of a move, and a history has the times at which a sink has written.
//
// # Guarantees
//
// Each test ends: a child that hangs prints its goroutines and fails the test, and children end with the test binary.
// The seed of a test decides its faults. The machine decides what a flow is doing when a fault occurs.
//
// # Not here
//
// Package test/system/stack runs nodes in virtual time on a simulated network, which tries more faults in less time.
package e2e
