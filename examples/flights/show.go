package main

import (
	"bytes"
	"cmp"
	_ "embed"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"text/tabwriter"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/examples/results"
)

//go:embed data/flights-sample.csv.gz
var sample []byte

// in returns the path of the input. The sample is always unpacked to the same path, so that a run
// that was stopped finds it again.
func (p Params) in(g *dataflow.Graph) string {
	if p.In != "" {
		return p.In
	}
	path := filepath.Join(results.TempDir("flights"), "flights-sample.csv.gz")
	if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, sample) {
		return path
	}

	if err := write(path, sample); err != nil {
		g.Fail("flights", fmt.Errorf("unpack the sample: %w; name another input with -in", err))
	}
	return path
}

// write writes a file completely or not at all, even if several processes write it at the same
// time.
func write(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(path), ".sample-*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())

	_, err = f.Write(data)
	if err = cmp.Or(err, f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}

// out returns the directory of the results.
func (p Params) out() string {
	return cmp.Or(p.Out, results.Dir("flights"))
}

// show prints the hours with the largest delays, unless the user has set an output directory. To
// read large results again may take longer than the flow.
func show(p Params, w io.Writer) error {
	if p.Out != "" {
		return nil
	}
	return printWorst(filepath.Join(p.out(), "hourly"), w)
}

// printWorst prints the hours with the largest delays in the files that begin with path.
func printWorst(path string, w io.Writer) error {
	all, err := results.Read[Hour](path)
	if err != nil {
		return err
	}
	var total Delays
	for _, h := range all {
		total = total.and(h.Delays)
	}

	slices.SortFunc(all, func(a, b Hour) int {
		return cmp.Or(cmp.Compare(b.Sum, a.Sum), a.Start.Compare(b.Start), cmp.Compare(a.Origin, b.Origin))
	})
	t := tabwriter.NewWriter(w, 0, 0, 3, ' ', tabwriter.AlignRight)
	fmt.Fprintln(t, "hour\torigin\tflights\tminutes lost\tmean\tworst\t")
	for _, h := range all[:min(10, len(all))] {
		fmt.Fprintf(t, "%s\t%s\t%d\t%d\t%.1f\t%d\t\n", h.Start.Format("2006-01-02 15:04"),
			h.Origin, h.Flights, h.Sum, float64(h.Sum)/float64(h.Flights), h.Max)
	}

	if err := t.Flush(); err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "\n%d flights, %d minutes late in all; %d results in %s\n",
		total.Flights, total.Sum, len(all), path+"*.jsonl")
	return err
}
