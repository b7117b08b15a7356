// Package dataflowtest tests flows, and checks your own sources, sinks, operators
// and state backends.
//
// The main functions and types:
//
//   - [Operator] runs some steps of a flow, called a stage, with a [Script] of
//     records, watermarks, barriers and pauses, and compares the output with an
//     [Expectation]. It repeats this record by record, in batches, with restarts
//     between all calls, and with slow checkpoints.
//   - [Run] runs a complete flow on the engine. [FromSlice] and [Collect] add a
//     source and a sink in memory. [FailAt] injects a failure. [RunExample] runs a
//     flow in an Example, which has no testing.T.
//   - [TestSource], [TestGrowing], [TestOrder], [TestSink] and [TestRewind] are
//     conformance tests for your sources and sinks. The file docs/connectors/custom.md
//     explains how to write these.
//
// A stage is a function that takes streams and passes its output to [Expect]:
//
//	func TestDedupe(t *testing.T) {
//		script := dataflowtest.NewScript[Order]().
//			At(0, Order{ID: "a"}, Order{ID: "b"}, Order{ID: "a"}).
//			Watermark(24 * time.Hour).
//			At(24*time.Hour, Order{ID: "a"})
//		dataflowtest.Operator(t, script, func(s dataflow.Stream[Order]) {
//			once := dataflow.Process(dataflow.KeyBy(s, "by-id", orderID), "dedupe", newDedupe)
//			dataflowtest.Expect(once, "once", Order{ID: "a"}, Order{ID: "b"}, Order{ID: "a"})
//		})
//	}
//
// Operator uses neither goroutines nor the clock, so its results are reproducible.
// If a stage passes, a restore at any point of the script gives back exactly the
// state that was captured.
//
// The package does not inject faults of disks, networks or processes. Only tests may
// import it, because it imports the engine, which is a higher layer.
package dataflowtest
