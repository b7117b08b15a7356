package changes

import (
	"maps"
	"math/rand/v2"
	"testing"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
)

type change struct {
	Key, Row int
	Mark     Mark
}

// A round is given up, and the next one sweeps more rows of a group than it holds at a time. The last sweep shows that
// no mark is left.
func TestSweeps(t *testing.T) {
	const groups = 2
	keys := 3 * goneKeys.Get()
	var all []change
	want, r := map[int]int{}, rand.New(rand.NewPCG(1, 2))
	for key := range keys {
		all = append(all, change{Key: key, Row: key})
	}
	for range 1000 {
		all = append(all, change{Key: r.IntN(keys), Mark: Mark{Round: 1}})
	}
	for group := range groups {
		for range 1000 {
			c := change{r.IntN(2 * keys), r.Int(), Mark{Round: 2, Group: group}}
			all, want[c.Key] = append(all, c), c.Row
		}
		all = append(all, change{Mark: Mark{2, group, true}})
	}
	if got := apply(t, groups, all); !maps.Equal(got, want) {
		t.Errorf("%d rows, want %d", len(got), len(want))
	}
	all = append(all[keys:], change{Mark: Mark{2, 0, true}}, change{Mark: Mark{2, 1, true}})
	if got := apply(t, groups, all); len(got) > 0 {
		t.Errorf("%d rows have kept their marks", len(got))
	}
}

// apply returns the table that the changes make.
func apply(t *testing.T, groups int, all []change) map[int]int {
	var updates *dataflowtest.Collected[dataflow.Update[int, int]]
	mark, one := func(c unsafe.Pointer) Mark { return (*change)(c).Mark }, dataflow.Parallelism(1)
	flow := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		in := dataflowtest.FromSlice(g, "in", all, dataflow.ReadParallelism[change](1))
		byKey := dataflow.KeyBy(in, "key", func(c change) int { return c.Key }, one, Route(g, mark))
		rules := Rules[change, int]{Row: func(c *change) (*int, bool) { return &c.Row, false }, Mark: mark}
		updates = dataflowtest.Collect(Table(g, byKey, "table", rules).Updates(), "out")
	})
	dataflowtest.RunFlow(t, flow.WithKeyGroups(groups), flow.Params())

	rows := map[int]int{}
	for _, u := range updates.Values() {
		if before, has := rows[u.Key]; before != u.Before || has == (u.Kind == dataflow.Inserted) {
			t.Fatalf("%+v follows %v, %v", u, before, has)
		}
		rows[u.Key] = u.After
		if u.Kind == dataflow.Deleted {
			delete(rows, u.Key)
		}
	}
	return rows
}
