//go:build system

package sources

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
)

// TestHeldRows looks up the only row of a table, a day after its time. The flow must find it, or get a warning.
func TestHeldRows(t *testing.T) {
	type reading = []dataflow.ReadOption[int64]
	follow, preload, idle := file.Follow[int64](), dataflow.Preload[int64](), dataflow.Idle[int64](time.Second/10)
	inOrder, expire := []dataflow.Option{dataflow.InOrder()}, []dataflow.Option{dataflow.Expire(time.Hour)}
	for name, c := range map[string]struct {
		reading reading
		table   []dataflow.Option
		verb    string
		warning string
	}{
		"in order":         {reading{follow, preload, idle}, inOrder, "Lookup", "dataflow.AsOf, or"},
		"expire":           {reading{follow, preload}, expire, "Lookup", "with dataflow.Idle"},
		"idle":             {reading{follow, idle}, inOrder, "Lookup", "dataflow.Advance"},
		"connect":          {reading{follow, preload, idle}, inOrder, "Connect", "option dataflow.InOrder"},
		"as arrived":       {reading{follow, preload, idle}, nil, "Lookup", ""},
		"bounded":          {reading{preload}, inOrder, "Lookup", ""},
		"as of":            {reading{follow, preload, idle}, inOrder, "AsOf", ""},
		"connect in order": {reading{follow, preload, idle}, inOrder, "Connect InOrder", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path, seen := filepath.Join(t.TempDir(), "rows.json"), make(chan bool, 2)
			if err := os.WriteFile(path, []byte("1\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			flow := func(g *dataflow.Graph) {
				timed := dataflow.EventTime(func(day int64) time.Time { return time.Unix(day*86400, 0) }, time.Minute)
				rows := file.ReadJSON(g, "table", path, append(c.reading, timed)...)
				found := findRow(dataflowtest.FromSlice(g, "in", []int64{2, 3}, timed), rows, c.verb, c.table)
				write(dataflow.Filter(found, "see", func(ok bool) bool { seen <- ok; return false }), "out", newLines())
			}
			g, err := build(flow)
			if err != nil {
				t.Fatal(err)
			}
			got := fmt.Sprint(g.Warnings)
			if !strings.Contains(got, c.warning) || strings.Contains(got, `because step "rows"`) != (c.warning != "") {
				t.Fatalf("got the warnings %s, want %q", got, c.warning)
			}
			if c.warning != "" {
				return
			}

			r := start(t, actors.Config{Parallelism: 2, CheckpointInterval: time.Hour}, flow)
			defer r.kill()
			select {
			case found := <-seen:
				if !found {
					t.Error("the row is missing")
				}
			case <-r.done:
				if r.err != nil || !<-seen {
					t.Errorf("the row is missing; error %v", r.err)
				}
			}
		})
	}
}

// findRow tells for each record whether a verb finds a row. All records and rows have the same key.
func findRow(records, rows dataflow.Stream[int64], verb string, opts []dataflow.Option) dataflow.Stream[bool] {
	key := func(int64) int { return 0 }
	found := func(_, _ int64, found bool) (bool, bool) { return found, true }
	keyedRows := dataflow.KeyBy(rows, "rows-by-key", key)
	if strings.HasPrefix(verb, "Connect") {
		if verb == "Connect" {
			opts = nil
		}
		sorted := dataflow.KeyBy(dataflow.Sort(keyedRows, "rows"), "sorted", key)
		return dataflow.Connect(dataflow.KeyBy(records, "by-key", key), "find", sorted,
			func() *rowFinder { return &rowFinder{dataflow.NewValue[int64]("row")} }, opts...)
	}
	table := dataflow.Upsert(keyedRows, "rows", func(n int64) (int64, bool) { return n, true }, opts...)
	if verb == "AsOf" {
		return dataflow.AsOf(dataflow.KeyBy(records, "by-key", key), "find", table, found)
	}
	return dataflow.Lookup(records, "find", dataflow.Share(table), key, found)
}

type rowFinder struct{ row dataflow.Value[int64] }

func (f *rowFinder) ProcessLeft(c *dataflow.Context[int, bool], _ int64) error {
	_, found, err := f.row.Lookup(c)
	c.Emit(found)
	return err
}

func (f *rowFinder) ProcessRight(c *dataflow.Context[int, bool], row int64) error {
	return f.row.Set(c, row)
}
