package bench

import (
	"bufio"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/flyball-stream/flyball/test/kit/platform"
	"github.com/flyball-stream/flyball/test/measure"
)

var flightsIn = flag.String("flights.in", "", "gzipped file of flights for BenchmarkFlights; empty repeats the sample")

// A contender is a program that adds up the delays of flights by airport and hour.
type contender struct {
	name    string
	command []string  // without the last argument, the path of the output
	seconds []float64 // CPU time of each run
	elapsed []float64 // seconds
	peaks   []float64 // resident memory of each run, in MiB
}

// BenchmarkFlights runs the whole program flights, and as its limit a hand-written loop. It compares the
// CPU time of the two, and of DuckDB and Polars if Python has them. All must find the same rows.
func BenchmarkFlights(b *testing.B) {
	in, bin := *flightsIn, b.TempDir()
	if in == "" {
		in = filepath.Join(bin, "flights.csv.gz")
		repeatSample(b, in, 14)
	}
	build := exec.Command("go", "build", "-o", bin+"/", "../../../examples/flights", "./loop")
	if out, err := build.CombinedOutput(); err != nil {
		b.Fatalf("%v: %v\n%s", build, err, out)
	}

	limit := &contender{name: "loop", command: []string{filepath.Join(bin, "loop"), in}}
	all := []*contender{limit, {name: "flyball", command: []string{
		filepath.Join(bin, "flights"), "run", "-quiet", "-in", in, "-out"}}}
	for _, library := range []string{"duckdb", "polars"} {
		if err := exec.Command("python3", "-c", "import "+library).Run(); err != nil {
			b.Logf("%s is missing: python3 cannot import it: %v", library, err)
			continue
		}
		all = append(all, &contender{name: library, command: []string{"python3", "tables.py", library, in}})
	}

	for b.Loop() {
		for range rounds {
			want := limit.run(b)
			for _, c := range all[1:] {
				if got := c.run(b); got != want {
					b.Fatalf("%s: got %v, want %v as from the loop", c.name, got, want)
				}
			}
		}
	}

	b.ReportMetric(0, "ns/op") // the time of a round has no meaning
	for _, c := range all[1:] {
		ratios := c.over(limit)
		b.ReportMetric(ratios[len(ratios)/2], c.name+"-ratio")
	}
	b.Log(table(all))
}

// run runs the program and returns what it has written.
func (c *contender) run(b *testing.B) digest {
	b.Helper()
	out := filepath.Join(b.TempDir(), "out")
	p := exec.Command(c.command[0], append(c.command[1:len(c.command):len(c.command)], out)...)
	began := time.Now()
	if text, err := p.CombinedOutput(); err != nil {
		b.Fatalf("%v: %v\n%s", p, err, text)
	}

	c.elapsed = append(c.elapsed, time.Since(began).Seconds())
	c.seconds = append(c.seconds, (p.ProcessState.UserTime() + p.ProcessState.SystemTime()).Seconds())
	c.peaks = append(c.peaks, float64(platform.Peak(p.ProcessState))/(1<<20))
	return digestOf(b, out)
}

// over returns the sorted ratios of the CPU times of two programs, round by round.
func (c *contender) over(limit *contender) (ratios []float64) {
	for i := range c.seconds {
		ratios = append(ratios, c.seconds[i]/limit.seconds[i])
	}
	slices.Sort(ratios)
	return ratios
}

// table formats the median, the least and the most of all measurements.
func table(all []*contender) string {
	var text strings.Builder
	measure.Table(&text, []measure.Column[*contender]{
		measure.NewColumn("program", func(c *contender) string { return c.name }),
		measure.Show("CPU seconds", func(c *contender) []float64 { return c.seconds }, 1, 2),
		measure.ShowRatio("÷ the loop", func(c *contender) (_, _ []float64) { return c.seconds, all[0].seconds }, 2),
		measure.Show("elapsed seconds", func(c *contender) []float64 { return c.elapsed }, 1, 2),
		measure.Show("MiB", func(c *contender) []float64 { return c.peaks }, 1, 0),
	}, all)
	return "\n" + text.String()
}

// A digest describes some rows whatever their order is.
type digest struct {
	rows int
	sum  uint64 // of the rows' hashes
}

// digestOf returns the digest of a file with results, or of the files in a directory.
func digestOf(b *testing.B, out string) (d digest) {
	b.Helper()
	files, err := filepath.Glob(filepath.Join(out, "*.jsonl"))
	if err != nil {
		b.Fatal(err)
	}
	if len(files) == 0 {
		files = []string{out}
	}

	for _, name := range files {
		f, err := os.Open(name)
		if err != nil {
			b.Fatal(err)
		}
		lines := bufio.NewScanner(f)
		for lines.Scan() {
			d.rows++
			d.sum += xxhash.Sum64String(withPlainTime(lines.Text()))
		}
		if err := lines.Err(); err != nil {
			b.Fatal(err)
		}
		f.Close()
	}
	return d
}

// withPlainTime returns a row with its first column, which is a time, as 2001-01-01 07:00:00. The programs write times
// in RFC 3339, or without the T or the zone.
func withPlainTime(row string) string {
	time, rest, _ := strings.Cut(row, `",`)
	time = strings.TrimSuffix(strings.Replace(time, "T", " ", 1), "Z")
	return time + `",` + rest
}
