//go:build system

// Package consistency tests that all visible outputs of a flow belong together. Its flow moves money between accounts,
// and no output may show more or less money than there is.
//
//	go test -tags system ./test/system/consistency
//	go test -tags system ./test/system/consistency -v -run TestTotal -transfers 1000000
//	go test -tags system ./test/system/consistency -run TestCrash -trials 200 -seed 7
//
// The flow is the one of jamii/streaming-consistency ("Internal consistency in streaming systems", 2021). It reads
// transfers of one dollar between ten accounts, which are out of order by up to ten seconds, and maintains four
// views: credits and debits by account, the balance of each account, which joins the two, and the total of all
// balances. The total is always 0. An output with another total has seen one half of a transfer. Systems that emit
// each change at once show such totals.
//
// The main types, all in test files:
//
//   - A child says what one run of the flow does.
//   - A cut is the output that became visible with one checkpoint.
//   - A model computes the views in maps.
//   - A verdict counts the outputs, and the wrong ones among them.
//
// # Guarantees
//
// A fifth view counts the transfers in each cut by split of the source. So each view of each cut is compared with the
// model of exactly these transfers, at several parallelisms, after failures and after kills.
//
// # Not here
//
// Package test/system/e2e compares the whole output of other flows with an oracle.
package consistency
