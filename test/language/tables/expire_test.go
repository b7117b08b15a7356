//go:build system

package tables

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/test/kit/long"
)

const life = 8 * time.Second

var total = agg.Sum(func(c change) int { return c.Row.Score })

// expiring adds the three verbs that take Expire. The results of Rolling look like insertions.
func expiring(s dataflow.Stream[change], opts ...dataflow.Option) map[string]dataflow.Stream[update] {
	byID := dataflow.KeyBy(s, "by id", id)
	return map[string]dataflow.Stream[update]{
		"upsert": asText(dataflow.Upsert(byID, "upsert", rowOf, opts...), "upsert"),
		"fold":   asText(dataflow.Fold(byID, "fold", total, opts...), "fold"),
		"rolling": dataflow.Map(dataflow.Rolling(byID, "rolling", total, opts...), "rolling as text",
			func(e dataflow.Entry[int, int]) update {
				return update{Key: fmt.Sprint(e.Key), After: fmt.Sprint(e.Value)}
			}),
	}
}

// history has the updates of a table, key by key, and their event times.
type history struct {
	row     string
	updates []update
	times   []time.Duration
}

// set changes the row of the current key; "" is no row.
func (h *history) set(key int, row string, at time.Duration) {
	u := update{Key: fmt.Sprint(key), Kind: dataflow.Changed, Before: h.row, After: row}
	switch {
	case row == h.row:
		return
	case row == "":
		u.Kind = dataflow.Deleted
	case h.row == "":
		u.Kind = dataflow.Inserted
	}
	h.row, h.updates, h.times = row, append(h.updates, u), append(h.times, at)
}

// expired is the oracle of expiring, for keys that live for the constant life.
func expired(all []change) map[string]*history {
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b change) int {
		return cmp.Or(cmp.Compare(fmt.Sprint(a.ID), fmt.Sprint(b.ID)), cmp.Compare(a.At, b.At))
	})
	rows, sums, rolling, sum := &history{}, &history{}, &history{}, 0
	for i, c := range all {
		if c.Delete {
			rows.set(c.ID, "", c.At)
		} else {
			rows.set(c.ID, fmt.Sprint(c.Row), c.At)
		}
		sum += c.Row.Score
		sums.set(c.ID, fmt.Sprint(sum), c.At)
		rolling.row = ""
		rolling.set(c.ID, fmt.Sprint(sum), c.At)

		if i+1 == len(all) || all[i+1].ID != c.ID || all[i+1].At >= c.At+life {
			rows.set(c.ID, "", c.At+life)
			sums.set(c.ID, "", c.At+life)
			sum = 0
		}
	}
	return map[string]*history{"upsert": rows, "fold": sums, "rolling": rolling}
}

func TestExpireInAllModes(t *testing.T) {
	for seed := range uint64(long.Cases(1, 1, 50)) {
		all, script := changes(seed, 80, 6), dataflowtest.NewScript[change]()
		for i, c := range all {
			script.At(c.At, c)
			if i%10 == 9 {
				script.Watermark(time.Duration(i/2) * time.Second)
			}
		}
		want := expired(all)
		dataflowtest.Operator(t, script, func(s dataflow.Stream[change]) {
			streams := expiring(s, dataflow.Expire(life))
			for _, name := range slices.Sorted(maps.Keys(streams)) {
				dataflowtest.Expect(streams[name], name+" out", want[name].updates...).
					At(want[name].times...).InAnyOrder()
			}
		})
	}
}

// TestLateUpsert has a late record that is older than the row, and one that is newer.
func TestLateUpsert(t *testing.T) {
	const s = time.Second
	scoring := func(score int) change { return change{Row: row{Score: score}} }
	script := dataflowtest.NewScript[change]().At(2*s, scoring(2)).Watermark(5*s).At(s, scoring(1)).At(3*s, scoring(3))
	dataflowtest.Operator(t, script, func(in dataflow.Stream[change]) {
		updates := []update{
			{Key: "0", After: "{0 2 []}"},
			{Key: "0", Kind: dataflow.Changed, Before: "{0 2 []}", After: "{0 3 []}"},
			{Key: "0", Kind: dataflow.Deleted, Before: "{0 3 []}"},
		}
		dataflowtest.Expect(asText(upsert(in, "sorted", dataflow.InOrder()), "sorted"), "sorted out", updates[:2]...)
		dataflowtest.Expect(asText(upsert(in, "expiring", dataflow.Expire(life)), "expiring"), "out", updates...).
			At(2*s, 3*s, 5*s+life)
	})
}
