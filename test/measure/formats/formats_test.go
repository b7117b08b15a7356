package formats

import (
	"bytes"
	"compress/gzip"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"text/tabwriter"

	"github.com/bytedance/sonic"
	"github.com/fikrimohammad/go-zerocsv"
	gojson "github.com/goccy/go-json"
	"github.com/jszwec/csvutil"
	"github.com/valyala/fastjson"

	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/dataflow/format"
)

// A flight is a record of the sample.
type flight struct {
	Date        string `csv:"date" json:"date"`
	Delay       int    `csv:"delay" json:"delay"`
	Distance    int    `csv:"distance" json:"distance"`
	Origin      string `csv:"origin" json:"origin"`
	Destination string `csv:"destination" json:"destination"`
}

// A parser reads all records of a text, and calls use for each.
type parser struct {
	name  string
	parse func(text []byte, use func(*flight)) error
	nanos []float64 // CPU time of a record in each round
}

// rounds is how often each parser runs.
const rounds = 15

// compare runs the parsers in turns and logs a table.
func compare(b *testing.B, text []byte, parsers []*parser) {
	b.Helper()
	want := 0
	for b.Loop() {
		for range rounds {
			for i, p := range parsers {
				records, sum := 0, 0
				began := float64(meter.CPUTime())
				err := p.parse(text, func(f *flight) {
					records++
					sum += f.Delay*f.Distance + len(f.Date) + int(f.Origin[0])*int(f.Destination[2])
				})
				nanos := float64(meter.CPUTime()) - began
				if i == 0 {
					want = sum
				}
				if err != nil || sum != want || records == 0 {
					b.Fatalf("%s: got %d records with the sum %d, %v, want the sum %d", p.name, records, sum, err, want)
				}
				p.nanos = append(p.nanos, nanos/float64(records))
			}
		}
	}

	var table strings.Builder
	t := tabwriter.NewWriter(&table, 0, 0, 3, ' ', 0)
	fmt.Fprintln(t, "\nlibrary\tns a record\tleast\ttime of Flyball's")
	for _, p := range parsers {
		var ratios []float64
		for i, n := range p.nanos {
			ratios = append(ratios, n/parsers[0].nanos[i])
		}
		fmt.Fprintf(t, "%s\t%.0f\t%.0f\t%.2f\n", p.name, median(p.nanos), slices.Min(p.nanos), median(ratios))
	}
	t.Flush()
	b.ReportMetric(0, "ns/op") // the time of a round has no meaning
	b.Log(table.String())
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// sample returns the sample of flights as CSV without a header.
func sample(b *testing.B) []byte {
	b.Helper()
	f, err := os.Open("../../../examples/flights/data/flights-sample.csv.gz")
	if err != nil {
		b.Fatal(err)
	}
	defer f.Close()
	compressed, err := gzip.NewReader(f)
	if err != nil {
		b.Fatal(err)
	}
	text, err := io.ReadAll(compressed)
	if err != nil {
		b.Fatal(err)
	}
	_, rows, _ := bytes.Cut(text, []byte{'\n'})
	return rows
}

func BenchmarkCSV(b *testing.B) {
	compare(b, sample(b), []*parser{
		{name: "Flyball", parse: byLine(format.CSV[flight]().Decode)},
		{name: "encoding/csv and strconv", parse: withEncodingCSV},
		{name: "jszwec/csvutil", parse: withCSVUtil},
		{name: "fikrimohammad/go-zerocsv", parse: withZeroCSV},
	})
}

func BenchmarkJSON(b *testing.B) {
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	if err := byLine(format.CSV[flight]().Decode)(sample(b), func(f *flight) { e.Encode(f) }); err != nil {
		b.Fatal(err)
	}
	var fast fastjson.Parser
	compare(b, text.Bytes(), []*parser{
		{name: "Flyball", parse: byLine(format.JSON[flight]().Decode)},
		{name: "encoding/json", parse: byLine(unmarshalWith(json.Unmarshal))},
		{name: "goccy/go-json", parse: byLine(unmarshalWith(gojson.Unmarshal))},
		{name: "bytedance/sonic", parse: byLine(unmarshalWith(sonic.Unmarshal))},
		{name: "valyala/fastjson", parse: byLine(func(line []byte, f *flight) error {
			v, err := fast.ParseBytes(line)
			if err != nil {
				return err
			}
			*f = flight{string(v.GetStringBytes("date")), v.GetInt("delay"), v.GetInt("distance"),
				string(v.GetStringBytes("origin")), string(v.GetStringBytes("destination"))}
			return nil
		})},
	})
}

func unmarshalWith(unmarshal func([]byte, any) error) func([]byte, *flight) error {
	return func(line []byte, f *flight) error { return unmarshal(line, f) }
}

// byLine parses each line with a function.
func byLine(decode func([]byte, *flight) error) func([]byte, func(*flight)) error {
	return func(text []byte, use func(*flight)) error {
		for len(text) > 0 {
			var line []byte
			line, text, _ = bytes.Cut(text, []byte{'\n'})
			var f flight
			if err := decode(line, &f); err != nil {
				return err
			}
			use(&f)
		}
		return nil
	}
}

func withEncodingCSV(text []byte, use func(*flight)) error {
	r := csv.NewReader(bytes.NewReader(text))
	r.ReuseRecord = true
	for {
		row, err := r.Read()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		delay, err := strconv.Atoi(row[1])
		distance, err2 := strconv.Atoi(row[2])
		if err := errors.Join(err, err2); err != nil {
			return err
		}
		use(&flight{row[0], delay, distance, row[3], row[4]})
	}
}

func withCSVUtil(text []byte, use func(*flight)) error {
	r := csv.NewReader(bytes.NewReader(text))
	r.ReuseRecord = true
	d, err := csvutil.NewDecoder(r, "date", "delay", "distance", "origin", "destination")
	for err == nil {
		var f flight
		if err = d.Decode(&f); err == nil {
			use(&f)
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

func withZeroCSV(text []byte, use func(*flight)) error {
	r := zerocsv.NewReader(bytes.NewReader(text), zerocsv.WithBufferSize(64<<10))
	for {
		row, err := r.Read()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		var f flight
		if err := row.Scan(&f.Date, &f.Delay, &f.Distance, &f.Origin, &f.Destination); err != nil {
			return err
		}
		use(&f)
	}
}
