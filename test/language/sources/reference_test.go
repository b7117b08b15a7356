//go:build system

package sources

import (
	"context"
	"io"
	"slices"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A stampingSource gives its one record a time that nobody has asked for, as the readers of brokers do.
type stampingSource struct{ dataflow.Source[int] }

func (stampingSource) Open(context.Context, operator.Split, []byte) (dataflow.Reader[int], error) {
	return stampingReader{}, nil
}

type stampingReader struct{}

func (stampingReader) Offset() []byte { return []byte("1") }
func (stampingReader) Close() error   { return nil }

func (stampingReader) Read(_ context.Context, in *operator.Intake[int]) error {
	in.Append(7, 1e18)
	return io.EOF
}

func TestReferenceDataHasNoTimes(t *testing.T) {
	var rows *dataflowtest.Collected[int]
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		keyed := func(s dataflow.Stream[int], name string) dataflow.Keyed[int, int] {
			return dataflow.KeyBy(s, name, func(int) int { return 0 })
		}
		source := stampingSource{dataflowtest.SliceSource([]int{7})}
		updates := dataflow.Read(g, "updates", source, dataflow.Preload[int]())
		table := dataflow.Upsert(keyed(updates, "by-row"), "table", func(v int) (int, bool) { return v, true })
		records := keyed(dataflowtest.FromSlice(g, "records", []int{1}), "by-record")
		joined := dataflow.AsOf(records, "join", table, func(_, row int, _ bool) (int, bool) { return row, true })
		rows = dataflowtest.Collect(joined, "out")
	})
	if got := rows.Values(); !slices.Equal(got, []int{7}) {
		t.Errorf("the record has found the rows %v, want [7]", got)
	}
}
