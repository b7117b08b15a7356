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

// withoutMeans returns a digest without its rows of means, in which ratios that are noise would count as results.
func withoutMeans(digest func(string) string) func(string) string {
	means := regexp.MustCompile(`(?m)^.*\| \*\*mean of .*\n`)
	return func(out string) string { return means.ReplaceAllString(digest(out), "") }
}

// columns returns a digest with some columns of a table.
func columns(titles ...string) func(string) string {
	return func(out string) string {
		text := heading(titles...)
		for _, r := range measure.ReadRows(out) {
			var cells []string
			for _, title := range titles {
				cells = append(cells, r[title])
			}
			text += row(cells...)
		}
		return text
	}
}

// flinkDigest joins the tables of long and short trials. Each begins with the row of the generator.
func flinkDigest(out string) string {
	text, length := heading("query", "trials", "Flink", "Flyball", "ratio", "MiB"), "long"
	for i, r := range measure.ReadRows(out) {
		if i > 0 && r["query"] == "generator" {
			length = "short"
			continue
		}
		text += row(r["query"], length, r["Flink"], r["Flyball"], r["ratio"], r["MiB"])
	}
	return text
}

// governorDigest has the governor's ratios to the other policies.
func governorDigest(report string) string {
	text := heading("operator", "against", "throughput", "p99 latency")
	for _, r := range measure.ReadRows(report) {
		if against, ok := map[string]string{"none": "fixed windows", "pid": "PID"}[r["against"]]; ok {
			text += row(r["operator"], against, r["throughput"], r["p99"])
		}
	}
	return text
}

// balanceDigest has the throughput and the accuracy of the estimates.
func balanceDigest(report string) string {
	speeds, estimates, _ := strings.Cut(report, "\n\n")
	return columns("hotspot", "static, 1,000 points a second", "ratio")(speeds) + "\n" + estimates
}

// queuesDigest compares the rates that BenchmarkRead of test/queues has logged for each turn.
func queuesDigest(out string) string {
	text := heading("source", "flow, 1,000 messages a second", "÷ bare consumer")
	for _, source := range []struct{ name, title string }{
		{"nats-stream", "NATS, a stream"},
		{"nats-consumer", "NATS, a work queue"},
		{"nats-cluster-stream", "NATS, a replicated stream"},
		{"nats-cluster-queue", "NATS, a replicated work queue"},
		{"rabbitmq", "RabbitMQ"},
		{"mqtt", "Mosquitto"},
		{"redis", "Redis"},
	} {
		flow := numbers(source.name+`: flow (\d+)/s`, out)
		bare := numbers(source.name+`: flow \d+/s, bare (\d+)/s`, out)
		if flow != nil {
			text += row(source.title, measure.SpreadOf(flow).Cell(1e-3, 0), measure.RatioOf(flow, bare).Cell(2))
		}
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
	ratio := measure.RatioOf(reciprocals(speeds[0]), reciprocals(speeds[1]))
	return fmt.Sprintf("%s\nFlyball needs %s of the CPU time.", text, ratio.Cell(2))
}

func reciprocals(values []float64) []float64 {
	return measure.Each(values, func(x float64) float64 { return 1 / x })
}
