// Package queues runs one suite against the connectors of all message brokers, on real servers. It is a module of its
// own, because no connector may require another.
//
// The other side of each test publishes and consumes with the broker's bare client, which shares no code with ours.
//
//	go test -C test/queues .                                  # conformance, and a few faults
//	go test -C test/queues -run TestFaults -v . -long -seed 2 # 30 faults for each connector and guarantee
//	go test -C test/queues -run Cluster -v . -long -timeout 1h # 30 faults on each broker's cluster
//	go test -C test/queues -run Memory -v . -long
//	go test -C test/queues -run '^$' -bench . -benchtime 7x . # the rate as a ratio to a bare consumer
package queues
