package outbox_test

import (
	"context"
	"fmt"
	"strconv"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/outbox"
)

// printer stands for a service. A real one would also get piece.ID and the index of the record, to drop repetitions.
type printer struct{}

func (printer) Send(ctx context.Context, _ uint64, batches []outbox.Batch) error {
	for _, piece := range batches[0].Pieces {
		records, err := piece.Load(ctx)
		if err != nil {
			return err
		}
		for _, record := range records.All() {
			fmt.Printf("%s\n", record)
		}
	}
	return nil
}

func ExampleSink() {
	quote := func(dst []byte, s *string) ([]byte, error) { return strconv.AppendQuote(dst, *s), nil }
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		dataflow.Write(dataflowtest.FromSlice(g, "words", []string{"one", "two"}), "out", outbox.Sink(printer{}, quote))
	})
	// Output:
	// "one"
	// "two"
}
