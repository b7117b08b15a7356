//go:build system

// Package why tests the engine's answer to the question what limits a flow. Each test builds a flow with a known
// bottleneck, asks ten times, and wants ten equal answers that name it.
//
//	go test -tags system ./test/system/why
//	go test -tags system ./test/system/why -long
//	make measure NAME=why
//
// The flows are those of test/kit/bottleneck.
//
// # Guarantees
//
// Bottlenecks that wait, such as a slow sink, are tested in virtual time, so other programs on the machine have no
// effect. Bottlenecks that compute need real time. There the answer may also be that all CPUs are busy, if other
// programs use them. `make measure NAME=why` tests all bottlenecks in real time, with windows of ten seconds.
package why
