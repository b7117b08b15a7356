package main

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/flyball-stream/flyball/test/measure"
)

// find returns all matches of a pattern, in which ^ and $ match at each line.
func find(pattern, text string) [][]string {
	return regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(text, -1)
}

func row(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

func heading(titles ...string) string {
	return row(titles...) + strings.Repeat("|---", len(titles)) + "|\n"
}

// numbers returns the first group of each match, which is a number.
func numbers(pattern, text string) (all []float64) {
	for _, found := range find(pattern, text) {
		if x, err := strconv.ParseFloat(found[1], 64); err == nil {
			all = append(all, x)
		}
	}
	return all
}

// metric returns the spread of a metric over the runs of a benchmark.
func metric(out, benchmark, unit string) measure.Spread {
	return measure.SpreadOf(numbers(`^Benchmark`+benchmark+`(?:-\d+)?\s.*\s(\S+) `+unit+`\s`, out))
}

// tables returns the Markdown tables of an output, in which a test may have indented them.
func tables(out string) (text string) {
	for _, table := range find(`(^ *\|.*\n)+`, out) {
		for line := range strings.Lines(table[0]) {
			text += strings.TrimLeft(line, " ")
		}
		text += "\n"
	}
	return text
}

// flinkDigest joins the tables of long and short trials. Each begins with the row of the generator.
func flinkDigest(out string) string {
	columns := []string{
		"query", "trials", "Flink", "Flyball", "ratio", "without generators", "MiB", "million events", "checkpoints",
	}
	text, length := heading(columns...), "long"
	for i, r := range measure.ReadRows(out) {
		if i > 0 && r["query"] == "generator" {
			length = "short"
			continue
		}
		r["trials"] = length
		var cells []string
		for _, c := range columns {
			cells = append(cells, r[c])
		}
		text += row(cells...)
	}
	return text
}

// governorDigest has the governor's ratios to the other policies.
func governorDigest(report string) string {
	text := heading("section", "operator", "against", "throughput", "p99 latency", "duration of a checkpoint")
	for _, r := range measure.ReadRows(report) {
		if against, ok := map[string]string{"none": "fixed windows", "pid": "PID"}[r["against"]]; ok {
			name, _, _ := strings.Cut(r["setting"], ",")
			text += row(name, r["operator"], against, r["throughput"], r["p99"], r["checkpoint"])
		}
	}
	return text
}

func benchDigest(out string) string {
	text := heading("what, against which limit", "ratio", "`-bench`")
	for _, b := range [][2]string{
		{"Plane", "source → map → filter → keyed count → sink, against a loop with a Go map"},
		{"Checkpoints", "a million keys with a checkpoint each second, against the same flow without"},
		{"Snapshot/save", "saving a million entries of 100 bytes, against a file written in sequence"},
		{"Snapshot/restore", "restoring them, against reading that file into a Go map"},
		{"Link/plain", "frames of 64 KiB over a link to another process, against bare TCP"},
		{"Link/tls", "the link with TLS, against bare `crypto/tls`"},
	} {
		s := metric(out, b[0], "ratio")
		s.Least, s.Most = metric(out, b[0], "ratio-min").Least, metric(out, b[0], "ratio-max").Most
		text += row(b[1], s.Cell(1, 2), "`"+b[0]+"`")
	}
	return text
}

func stateDigest(out string) string {
	text := heading("", "table with arenas", "table without", "Go map")
	for _, m := range [][2]string{
		{"bytes/key", "resident memory for a key, bytes"}, {"collect-ms", "one whole garbage collection, ms"},
		{"get-ns", "look up a key, ns"}, {"fetched-ns", "the same, fetched ahead"},
		{"restore-ns", "restore a key from a checkpoint, ns"},
	} {
		cell := func(of string) string { return metric(out, "Memory/"+of+`/keys=\d+`, m[0]).Cell(1, 0) }
		text += row(m[1], cell("put_only"), cell("table"), cell("map"))
	}
	return text
}

func spatialDigest(out string) string {
	text := heading("", "Flyball", "rival", "ratio")
	for _, b := range find(`^Benchmark(\w+)/(\S+)\n.*million \w+:(.*)`, out) {
		cells := []string{b[1] + ": " + strings.ReplaceAll(b[2], "_", " ")}
		for _, spread := range find(`\d+\.\d+( \(.*?\))?`, b[3]) {
			cells = append(cells, spread[0])
		}
		text += row(append(cells, "–", "–", "–")[:4]...)
	}
	return text
}

func transferDigest(out string) string {
	text := heading("", "MB for each second of CPU time", "memory of the sender, MB", "of the receiver")
	var speeds [2][]float64
	for i, name := range []string{"Flyball", "OpenMSIStream"} {
		const skip, memory = `(?s:.*?) `, " MB of memory"
		run := `^=== RUN +TestJudge/\d+_` + name + skip
		speeds[i] = numbers(run+`(\d+) MB for each`, out)
		text += row(name, measure.SpreadOf(speeds[i]).Cell(1, 0),
			measure.SpreadOf(numbers(run+`(\d+)`+memory, out)).Cell(1, 0),
			measure.SpreadOf(numbers(run+`\d+`+memory+skip+`(\d+)`+memory, out)).Cell(1, 0))
	}
	ratio := measure.SpreadOf(measure.Ratios(speeds[1], speeds[0]))
	return fmt.Sprintf("%s\nFlyball needs %s of the CPU time.", text, ratio.Cell(1, 2))
}
