// Package measure is the common part of the commands that measure flows. Each command is a [Program] with its own
// trials, tables and pictures.
//
//   - A [Trial] is one run in a new process.
//   - A result has the measurements of a trial, and is one line of results.jsonl.
//   - A survey runs trials and keeps their results.
//   - A report has tables in Markdown and pictures as SVG.
//
// A command describes its trials and how to report them:
//
//	p := measure.Program[trial, result]{Name: "nexmark", Text: tables, Draw: draw}
//	p.Main(func(ctx context.Context) error { return p.Measure(false, survey) })
//
// # Commands
//
// This directory is a module, so that users of Flyball do not download the libraries for charts and histograms. The
// commands use paths relative to the top of the repository. Build and run them there:
//
//	go build -C test/measure -o ../../bin/measure/ ./...
//	bin/measure/governor -quick
//	bin/measure/nexmark -query q0,q5
//	bin/measure/replica -section copying,syncs
//
// Command governor compares policies. Command nexmark compares the queries of Nexmark with hand-written loops, and
// command hand with programs that have the guarantees of flows. Command replica compares replicas of state on another
// node with calls that carry one block each. Command balance compares a spatial flow that balances itself with a static
// grid. Command spill measures state that is larger than memory, and command tiers the error of predictions for it.
// Commands flink and kafka compare Flyball with Apache Flink. Command results runs the others for
// docs/background/results.md. Command idle measures jobs without input. Command sql compares SQL with Go flows and with
// Flink SQL, and command dbsp with DBSP. Command joins compares the orders in which joins are written. Command watch
// measures the clients of served tables. Their documentation has the details:
//
//	go doc -C test/measure ./replica
//
// The commands governor, replica, tune, balance and tiers have a flag -demo, and command transfer is a demonstration as
// a whole. These show the six research systems in about a minute each; see package demo.
//
// # Guarantees
//
// Each result is written at once, so the results of a survey that fails later are kept.
package measure
