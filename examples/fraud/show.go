package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"text/tabwriter"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/examples/results"
)

// path returns the beginning of the names of files of a kind.
func (p Params) path(kind string) string {
	return filepath.Join(cmp.Or(p.Out, results.Dir("fraud")), kind)
}

// show prints the number of alerts for each reason.
func show(p Params, w io.Writer) error {
	alerts, err := results.Read[Alert](p.path("alerts"))
	if err != nil {
		return err
	}
	unrated, err := results.Read[dataflow.Failure[Suspect]](p.path("unrated"))
	if err != nil {
		return err
	}

	all, risky := map[string]int{}, map[string]int{}
	for _, a := range alerts {
		all[a.Reason]++
		if a.Risk >= 80 {
			risky[a.Reason]++
		}
	}
	t := tabwriter.NewWriter(w, 0, 0, 3, ' ', tabwriter.AlignRight)
	fmt.Fprintln(t, "reason\talerts\thigh risk\t")
	for _, reason := range slices.Sorted(maps.Keys(all)) {
		fmt.Fprintf(t, "%s\t%d\t%d\t\n", reason, all[reason], risky[reason])
	}

	if err := t.Flush(); err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "\n%d alerts and %d unrated suspects in %s\n",
		len(alerts), len(unrated), filepath.Dir(p.path("alerts")))
	return err
}
