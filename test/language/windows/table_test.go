//go:build system

package windows

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/window"
)

type rowUpdate = dataflow.Update[window.ID[int64], int64]

// A rowModel applies the revisions of a model to a map, and lists the updates.
type rowModel struct {
	keep, watermark time.Duration
	rows            map[window.ID[int64]]int64
	want            []rowUpdate
}

func (m *rowModel) apply(revisions []revision) {
	for _, r := range revisions {
		switch before, had := m.rows[r.ID()]; {
		case r.IsWithdrawn() && had:
			m.want = append(m.want, rowUpdate{Key: r.ID(), Kind: dataflow.Deleted, Before: before})
			delete(m.rows, r.ID())
		case r.IsWithdrawn(), time.Duration(r.ID().End)+m.keep <= m.watermark, had && before == r.Value:
		case had:
			m.want = append(m.want, rowUpdate{Key: r.ID(), Kind: dataflow.Changed, Before: before, After: r.Value})
			m.rows[r.ID()] = r.Value
		default:
			m.want = append(m.want, rowUpdate{Key: r.ID(), Kind: dataflow.Inserted, After: r.Value})
			m.rows[r.ID()] = r.Value
		}
	}
}

func (m *rowModel) advance(to time.Duration) {
	m.watermark = to
	for id, row := range m.rows {
		if time.Duration(id.End)+m.keep <= to {
			m.want = append(m.want, rowUpdate{Key: id, Kind: dataflow.Deleted, Before: row})
			delete(m.rows, id)
		}
	}
}

func TestWindowTableAgainstModel(t *testing.T) {
	for _, c := range []struct {
		spec window.Spec
		keep time.Duration
	}{{window.Tumbling(10 * s), 0}, {window.Sliding(12*s, 4*s), 3 * s}, {window.Session(4 * s), 20 * s}} {
		spec := c.spec.AllowLateness(6 * s)
		t.Run(spec.String(), func(t *testing.T) {
			m := &model{spec: spec, sums: map[span]int64{}, changed: map[span]bool{}, shown: map[span]bool{}}
			rows := &rowModel{keep: c.keep, rows: map[window.ID[int64]]int64{}}
			r, script := rand.New(rand.NewPCG(3, 7)), dataflowtest.NewScript[event]()
			advance := func(to int64) {
				m.advance(to)
				rows.apply(m.want)
				rows.advance(time.Duration(to) * s)
				m.want = nil
			}
			for now := int64(100); now < 150; now++ {
				e := event{r.Int64N(3), now - r.Int64N(18), r.Int64N(4)}
				script.At(time.Duration(e.At)*s, e)
				m.add(e)
				if r.IntN(3) == 0 {
					script.Barrier()
					m.release()
				}
				if r.IntN(3) == 0 {
					script.Watermark(time.Duration(now-4) * s)
					advance(now - 4)
				}
			}
			advance(1000)
			dataflowtest.Operator(t, script, func(in dataflow.Stream[event]) {
				revisions := dataflow.AggregateEarly(keyed(in, spec), "sum", sum, dataflow.AtBarrier())
				table := dataflow.WindowTable(revisions, "rows", c.keep)
				dataflowtest.Expect(table.Updates(), "out", rows.want...).InAnyOrder()
			})
		})
	}
}

// TestWindowTableTimes checks that a row appears before its window ends, and when it goes.
func TestWindowTableTimes(t *testing.T) {
	script := dataflowtest.NewScript[event]().At(s, event{1, 1, 5}).Barrier().
		At(2*s, event{1, 2, 1}).Watermark(time.Hour)
	dataflowtest.Operator(t, script, func(in dataflow.Stream[event]) {
		after := func(u rowUpdate) int64 { return u.After }
		rowsOf := func(name string, spec window.Spec) dataflow.Stream[int64] {
			k := dataflow.KeyBy(in, name+"-key", func(e event) int64 { return e.Key })
			revisions := dataflow.AggregateEarly(dataflow.Window(k, spec), name, sum, dataflow.AtBarrier())
			return dataflow.Map(dataflow.WindowTable(revisions, name+"-rows", 7*s).Updates(), name+"-after", after)
		}
		dataflowtest.Expect(rowsOf("ten", window.Tumbling(10*s)), "ten-out", 5, 6, 0).At(10*s-1, 10*s-1, 17*s)
		dataflowtest.Expect(rowsOf("global", window.Global()), "global-out", 5, 6)
	})
}

func TestWindowTableMistakes(t *testing.T) {
	f := dataflow.Define("mistakes", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		in := dataflowtest.FromSlice(g, "in", []event{}, dataflow.EventTime(func(event) (_ time.Time) { return }, 0))
		revisions := dataflow.AggregateEarly(keyed(in, window.Tumbling(s)), "sum", sum, dataflow.AtBarrier())
		dataflow.WindowTable(revisions, "negative", -s)
		dataflow.WindowTable(revisions, "ordered", s, dataflow.InOrder())
	})
	_, err := f.Build(f.Params())
	for _, want := range []string{"kept for -1s", "option InOrder does not apply"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want one with %q", err, want)
		}
	}
}
