package main

import (
	"fmt"
	"io"

	"github.com/flyball-stream/flyball/test/measure"
)

// figures are the rows of the table.
var figures = []struct {
	title  string
	digits int
	of     func(result) float64
}{
	{"CPU time for a record, µs", 2, func(r result) float64 { return r.cpu * 1e6 }},
	{"backlog, 1,000 records a second", 0, func(r result) float64 { return r.throughput / 1e3 }},
	{"half load, 1,000 records a second", 0, func(r result) float64 { return r.rate / 1e3 }},
	{"until written, median, ms", 0, func(r result) float64 { return measure.Median(r.untilWrite) * 1e3 }},
	{"until written, p99, ms", 0, func(r result) float64 { return measure.Quantile(r.untilWrite, 0.99) * 1e3 }},
	{"until committed, median, ms", 0, func(r result) float64 { return measure.Median(r.untilCommit) * 1e3 }},
	{"until committed, p99, ms", 0, func(r result) float64 { return measure.Quantile(r.untilCommit, 0.99) * 1e3 }},
	{"from `kill -9` to new committed output, s", 1, func(r result) float64 { return r.recovery }},
}

// writeTable writes the spread of each figure over the rounds, in Markdown.
func writeTable(w io.Writer, rounds [][2]result) {
	fmt.Fprint(w, "| | Flink | Flyball | ratio |\n|---|---|---|---|\n")
	for _, f := range figures {
		theirs := measure.Each(rounds, func(r [2]result) float64 { return f.of(r[0]) })
		ours := measure.Each(rounds, func(r [2]result) float64 { return f.of(r[1]) })
		fmt.Fprintf(w, "| %s | %s | %s | %s |\n", f.title, measure.SpreadOf(theirs).Cell(1, f.digits),
			measure.SpreadOf(ours).Cell(1, f.digits), measure.RatioOf(ours, theirs).Cell(2))
	}
}
