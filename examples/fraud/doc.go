// Command fraud raises alerts for card payments. The program shows a pattern, rules that change
// while the flow runs, and calls of a service.
//
//	go run ./examples/fraud
//	go run ./examples/fraud -payments -1 -rate 2000 -follow -out alerts -state state
//
// The first command, from the root of the repository, checks generated payments and prints the
// number of alerts for each reason. The second runs until it is stopped, and applies the rules that
// are appended to the file of -rules. README.md has more.
//
// A [Payment] is suspect if it breaks a [Rule], or if it is large and follows three small ones of
// its card within ten minutes, as when a thief tests a stolen card. A service rates the card of each
// [Suspect], which makes it an [Alert]. Suspects that the service has not rated are in separate files.
//
// # Guarantees
//
// Each suspect is an alert or among the unrated ones, once, even after failures. No payment is checked
// before the rules that exist at the first start are loaded. A later change of a rule applies to the
// payments that are checked after it has arrived, which may differ between runs. The service may get
// a request more than once.
//
// # Not covered
//
// Payments from a real source, and rules that apply from a certain event time; see dataflow.AsOf.
package main
