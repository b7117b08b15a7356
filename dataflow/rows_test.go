package dataflow_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/state/statetest"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// An account is a key that tables store by its encoding.
type account struct {
	Who string
	N   int8
}

// receipts keeps the last payments of each key, and changes the stored list in place.
type receipts struct{ rows dataflow.Value[[]int64] }

func (r *receipts) Process(c *dataflow.Context[account, dataflow.Update[account, []int64]], s sale) error {
	row, had, _ := r.rows.Lookup(c)
	u := dataflow.Update[account, []int64]{Key: c.Key(), Kind: dataflow.Changed, Before: slices.Clone(row)}
	if !had {
		row, u.Kind = make([]int64, 2), dataflow.Inserted
	}
	row[0], row[1] = row[1], s.Paid
	u.After = slices.Clone(row)
	c.Emit(u)
	return r.rows.Set(c, row)
}

// allTables adds each verb that stores a table.
func allTables(g *dataflow.Graph, opts ...dataflow.Option) {
	times := dataflow.EventTime(func(sale) time.Time { return time.Time{} }, 0) // the test sets them
	sales := dataflowtest.FromSlice(g, "in", []sale{}, times)
	k := dataflow.KeyBy(sales, "by-who", who)
	row := func(s sale) (int64, bool) { return s.Paid, s.Paid%5 != 0 }
	rows, sums := dataflow.Upsert(k, "upsert", row, opts...), dataflow.Fold(k, "fold", agg.Sum(paid), opts...)
	dataflow.Upsert(k, "expiring-upsert", row, dataflow.Expire(9))
	dataflow.Fold(k, "expiring-fold", agg.Sum(paid), dataflow.Expire(9))

	self, group := func(n int64) int64 { return n }, func(_ string, n int64) int8 { return int8(n % 3) }
	dataflow.Regroup(rows, "regroup", group, agg.Sum(self), opts...)
	lists := dataflow.Regroup(rows, "stored-regroup", group, agg.List[int64](), opts...)
	dataflow.Rank(rows, "rank", group, 2, func(a, b int64) int { return int(a - b) }, opts...)
	dataflow.JoinTables(rows, "join", sums, func(_ string, a, b *int64) (*int64, bool) { return b, a != nil }, opts...)
	dataflow.JoinBy(sums, "join-by", lists, func(n int64) int8 { return int8(n % 4) },
		func(_ string, a int64, b *[]int64) (string, bool) { return fmt.Sprint(a, b), b != nil }, opts...)

	early := dataflow.AggregateEarly(dataflow.Window(k, window.Tumbling(20)), "early", agg.Sum(paid), dataflow.Every(0))
	dataflow.WindowTable(early, "windows", 10)
	accounts := dataflow.KeyBy(sales, "by-account", func(s sale) account { return account{s.Who, int8(s.Paid % 2)} })
	dataflow.Process(accounts, "process", func() *receipts {
		return &receipts{dataflow.NewValue[[]int64]("rows", dataflow.TableRows())}
	}, opts...)
}

// A wired is the operator of a step, which passes its first output straight to the next steps.
type wired struct {
	op   operator.Operator
	next []func(operator.Batch) error
	rows printedRows // nil unless the step has rows
}

func (w *wired) Emit(port int, b operator.Batch) error {
	if port > 0 {
		return nil
	}
	if w.rows != nil {
		w.rows.apply(b)
	}
	for _, process := range w.next {
		if err := process(b.Clone()); err != nil {
			return err
		}
	}
	return nil
}

// printedRows has the rows that a list of updates leads to.
type printedRows map[string]string

func (p printedRows) apply(b operator.Batch) {
	for _, u := range reflect.ValueOf(b).Elem().FieldByName("Values").Seq2() {
		key := fmt.Sprint(u.FieldByName("Key"))
		p[key] = fmt.Sprint(reflect.Indirect(u.FieldByName("After")))
		if u.FieldByName("Kind").Interface() == dataflow.Deleted {
			delete(p, key)
		}
	}
}

func wire(t *testing.T, g *plan.Graph, hasDisk bool) (all []*wired) {
	for _, s := range g.Steps {
		w, cfg := &wired{}, state.Config{Step: s.Name, Groups: 4, Owned: state.AllGroups(4)}
		all = append(all, w)
		if s.New == nil {
			continue
		}
		w.op = s.New()
		if s.HasRows {
			w.rows = printedRows{}
		}
		if hasDisk {
			cfg = statetest.Spilling(cfg)
		}
		if o, ok := w.op.(operator.Opener); ok {
			err := o.Open(&operator.Runtime{
				Step: s.Name, State: state.NewBackend(cfg), Watermark: operator.MinTimestamp,
				Now: func() operator.Timestamp { return 0 }, Count: func(string, int) {},
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		for port, in := range s.Inputs {
			from := all[in.From]
			from.next = append(from.next, func(b operator.Batch) error { return w.op.Process(port, b, w) })
		}
	}
	return all
}

type keptBatches []operator.Batch

func (k *keptBatches) Emit(_ int, b operator.Batch) error {
	*k = append(*k, b)
	return nil
}

// check compares the rows of a fill with the table. It overwrites their slices, as a later step may.
func (k keptBatches) check(t *testing.T, step string, want printedRows) {
	got, n := printedRows{}, 0
	for _, b := range k {
		got.apply(b)
		for i, u := range reflect.ValueOf(b).Elem().FieldByName("Values").Seq2() {
			at := b.Stamps()[i.Int()]
			n++
			if u.FieldByName("Kind").Interface() != dataflow.Inserted || at != operator.MinTimestamp {
				t.Fatalf("step %s emits %v at %v", step, u, at)
			}
			if row, ok := u.FieldByName("After").Interface().([]int64); ok {
				clear(row)
			}
		}
	}
	if !reflect.DeepEqual(got, want) || n != len(want) {
		t.Fatalf("step %s emits the %d rows %v, and its updates make %v", step, n, got, want)
	}
}

func buildStage(build func(*dataflow.Graph)) (*plan.Graph, error) {
	f := dataflow.Define("stage", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { build(g) })
	return f.Build(f.Params())
}

func TestEmittedRowsAreThoseOfTheUpdates(t *testing.T) {
	for i, opts := range [][]dataflow.Option{nil, nil, {dataflow.InOrder()}, {dataflow.InOrder()}} {
		g, err := buildStage(func(g *dataflow.Graph) { allTables(g, opts...) })
		if err != nil {
			t.Fatal(err)
		}
		steps, r, filled := wire(t, g, i%2 == 1), rand.New(rand.NewPCG(1, 2)), map[string]bool{}
		for at := range operator.Timestamp(60) {
			b := g.Steps[0].Outputs[0].New().(*operator.Records[sale])
			b.Values, b.Times = append(b.Values, sale{fmt.Sprint("k", r.IntN(12)), r.Int64N(50)}), append(b.Times, at)
			err := steps[0].Emit(0, b)
			for n, w := range steps {
				if o, ok := w.op.(operator.Watermarker); ok && err == nil {
					err = o.Watermark(at-3, w)
				}
				var batches keptBatches
				for group := 0; group < 4 && w.rows != nil && err == nil; group++ {
					err = w.op.(operator.RowEmitter).EmitRows(group, &batches)
				}
				if err != nil {
					t.Fatal(err)
				}
				if w.rows != nil {
					batches.check(t, g.Steps[n].Name, w.rows)
				}
				if len(batches) > 0 {
					filled[g.Steps[n].Name] = true
				}
			}
		}
		if len(filled) != 11 {
			t.Errorf("only these steps have emitted rows: %v", filled)
		}
	}
}

func TestInnerStepsGetAliasAndVersion(t *testing.T) {
	g, err := buildStage(func(g *dataflow.Graph) {
		sales := dataflowtest.FromSlice(g, "in", []sale{})
		sums := dataflow.Fold(dataflow.KeyBy(sales, "j/by-who", who), "sums", agg.Sum(paid))
		dataflow.JoinBy(sums, "j", sums, func(int64) string { return "" },
			func(string, int64, *int64) (int, bool) { return 0, true }, dataflow.Alias("old"), dataflow.Version(2))
		dataflow.LookupWith(sales, "l", dataflow.Share(sums), who,
			func(sale, int64, bool) (int, bool) { return 0, true }, dataflow.Alias("was"), dataflow.Version(3))
	})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, s := range g.Steps[1:] {
		got = append(got, fmt.Sprint(s.Name, s.Aliases, s.Version))
	}
	want := "j/by-who[] 0, sums[] 0, j/left[old/left] 2, j/right[old/right] 2, j/match[old/match] 2, " +
		"j/key[old/key] 2, j[old] 2, l/by-key[was/by-key] 0, l/rows[was/rows] 0, l[was] 3"
	if got := strings.Join(got, ", "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestMistakesInTableRows(t *testing.T) {
	type handles struct {
		*receipts
		list []dataflow.List[int]
		ints []dataflow.Value[int]
	}
	rows := func(opts ...dataflow.StateOption) *receipts {
		return &receipts{dataflow.NewValue[[]int64]("rows", opts...)}
	}
	marked := dataflow.TableRows()
	for want, new := range map[string]func() handles{
		"with a TTL": func() handles { return handles{receipts: rows(marked, dataflow.ProcessingTTL(1))} },
		"for one Value": func() handles {
			return handles{receipts: rows(), list: []dataflow.List[int]{dataflow.NewList[int]("l", marked)}}
		},
		"want dataflow.Update[dataflow_test.account, int]": func() handles {
			return handles{receipts: rows(), ints: []dataflow.Value[int]{dataflow.NewValue[int]("n", marked)}}
		},
	} {
		_, err := buildStage(func(g *dataflow.Graph) {
			sales := dataflowtest.FromSlice(g, "in", []sale{})
			dataflow.Process(dataflow.KeyBy(sales, "key", func(sale) account { return account{} }), "p", new)
		})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
