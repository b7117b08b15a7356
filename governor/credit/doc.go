// Package credit (engine only; do not import) computes how much data a channel may have in flight.
//
// A channel connects one upstream subtask to one downstream subtask. Each end writes one
// [Count] that the other end reads. The sender writes how much it has sent. The receiver
// writes the limit up to which the sender may send. The sender may send while both its
// batches and its bytes are below the limit. So only the last batch may exceed the window,
// and no record is too large to be sent.
//
// The receiver keeps an [Account] with the processed data and the window. The limit is
// their sum. A smaller window lowers the limit but does not affect data that has been
// sent. Counts are absolute and each has one writer, so an end that receives a count late
// or twice never sends too much.
//
//	var sent credit.Count
//	a := credit.NewAccount(governor.Window{Batches: 2, Bytes: 1000})
//	for sent.Below(a.Limit()) {
//		sent = sent.Plus(1, 400) // sends two batches
//	}
//	a.Process(1, 400)
//	fmt.Println(sent.Below(a.Limit()), a.InFlight(sent))
//
// The package has no goroutines, locks or clocks. Package actors keeps the counts in
// shared memory, package simulate in variables.
package credit
