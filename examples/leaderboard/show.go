package main

import (
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"text/tabwriter"

	"github.com/flyball-stream/flyball/examples/results"
)

// path returns the beginning of the names of files of a kind.
func (p Params) path(kind string) string {
	return filepath.Join(cmp.Or(p.Out, results.Dir("leaderboard")), kind)
}

// show prints the last list of leaders.
func show(p Params, w io.Writer) error {
	leaders, err := lastLeaders(p)
	if err != nil {
		return err
	}
	t := tabwriter.NewWriter(w, 0, 0, 3, ' ', tabwriter.AlignRight)
	fmt.Fprintln(t, "rank\tplayer\tgames\tpoints\t")
	for i, l := range leaders {
		fmt.Fprintf(t, "%d\t%s\t%d\t%d\t\n", i+1, l.Key, l.Value.Games, l.Value.Points)
	}

	if err := t.Flush(); err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "\nthe scores of teams are in %s\n", filepath.Dir(p.path("hours")))
	return err
}

// lastLeaders returns the list that was written last. The order of the files does not tell, because another
// parallelism brings the list to another subtask. But the points of a list only grow.
func lastLeaders(p Params) ([]Leader, error) {
	lists, err := results.Read[[]Leader](p.path("top"))
	var last []Leader
	for _, list := range lists {
		if points(list) >= points(last) {
			last = list
		}
	}
	return last, err
}

func points(list []Leader) (sum int64) {
	for _, l := range list {
		sum += l.Value.Points
	}
	return sum
}
