package dataflow_test

import (
	"fmt"
	"strings"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
)

// An earlier release of this flow has grouped the words by their first letters. Its next start sees the new version,
// and counts the stored words again by their lengths.
func ExampleVersion() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		words := dataflow.KeyBy(dataflowtest.FromSlice(g, "text", []string{"to", "be"}), "by-word", strings.ToLower)
		counts := dataflow.Fold(words, "counts", agg.Count[string]())

		length := func(word string, _ int64) int { return len(word) }
		groups := dataflow.Regroup(counts, "groups", length, agg.Count[int64](), dataflow.Version(1))

		file.WriteLines(dataflow.Map(groups.Updates(), "lines", func(u dataflow.Update[int, int64]) string {
			return fmt.Sprintf("%d of length %d", u.After, u.Key)
		}), "out", "-")
	})
	// Output:
	// 1 of length 2
	// 2 of length 2
}

// If this sink is added to a flow that has counted words before, it first gets an insertion for each of them.
func ExampleFill() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		words := dataflow.KeyBy(dataflowtest.FromSlice(g, "text", []string{"no", "no"}), "by-word", strings.ToLower)
		counts := dataflow.Fold(words, "counts", agg.Count[string]())

		file.WriteLines(dataflow.Map(counts.Updates(), "lines", func(u dataflow.Update[string, int64]) string {
			return fmt.Sprint(u.Kind, " ", u.Key, " ", u.After)
		}), "log", "-", dataflow.Fill())
	})
	// Output:
	// insert no 1
	// change no 2
}

// firstSeen makes a table with the first spelling of each word.
type firstSeen struct{ rows dataflow.Value[string] }

func (f *firstSeen) Process(c *dataflow.Context[string, dataflow.Update[string, string]], word string) error {
	if _, has, err := f.rows.Lookup(c); has || err != nil {
		return err
	}
	c.Emit(dataflow.Update[string, string]{Key: c.Key(), Kind: dataflow.Inserted, After: word})
	return f.rows.Set(c, word)
}

// Steps that a later release adds behind this table are filled from the processor's state.
func ExampleTableRows() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		words := dataflow.KeyBy(dataflowtest.FromSlice(g, "text", []string{"No", "no"}), "by-word", strings.ToLower)
		spellings := dataflow.TableOf(dataflow.Process(words, "spellings", func() *firstSeen {
			return &firstSeen{dataflow.NewValue[string]("rows", dataflow.TableRows())}
		}))

		file.WriteLines(dataflow.Map(spellings.Updates(), "lines", func(u dataflow.Update[string, string]) string {
			return u.Key + " " + u.After
		}), "out", "-")
	})
	// Output:
	// no No
}
