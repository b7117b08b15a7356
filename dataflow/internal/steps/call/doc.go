// Package call has the operator of dataflow.Call and dataflow.CallBatch.
//
// The task puts records into calls, and workers make them. The task emits the results in the order
// in which it has started the calls. A barrier waits for all of them, so the operator has no state.
package call
