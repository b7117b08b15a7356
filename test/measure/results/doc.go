// Command results runs the measurements of docs/background/results.md. It writes their charts beside that page, and
// their tables into its own README.md, which has the methods.
//
//	make measure NAME=results IN=flights-3m.csv.gz
//	make measure NAME=results FLAGS='-section kafka,failover -again'
//	make measure NAME=results FLAGS=-quick
//
// Each section keeps its output in out/results/NAME, and a mark when it is done. A later call skips the sections that
// are done with the same command and code. Documents, this command, and tests that measure nothing do not count as
// code. Code must be committed. A section that fails does not stop the others.
//
// A section's part of the page is between <!-- results:NAME --> and <!-- /results -->. The part "machine" has the
// commits and machines of all others. The rest of the page stays as it is.
package main
