package dataflow_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A service knows the city of an airport. Asking again for an unknown one would not help.
func ExampleCall() {
	city := func(ctx context.Context, airport string) (string, error) {
		if name, ok := map[string]string{"LIS": "Lisbon", "OSL": "Oslo"}[airport]; ok {
			return name, nil
		}
		return "", operator.Permanent(errors.New("unknown airport"))
	}

	var unknown *dataflowtest.Collected[dataflow.Failure[string]]
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		airports := dataflowtest.FromSlice(g, "airports", []string{"OSL", "ZZZ", "LIS"})
		cities, failed := dataflow.Call(airports, "city", city,
			dataflow.Concurrency(100), dataflow.Timeout(2*time.Second), dataflow.Attempts(5))
		file.WriteJSON(cities, "out", "-")
		unknown = dataflowtest.Collect(failed, "unknown")
	})
	fmt.Println(unknown.Values())
	// Output:
	// "Oslo"
	// "Lisbon"
	// [{ZZZ unknown airport}]
}

// A service takes up to 100 texts in a request.
func ExampleCallBatch() {
	shout := func(ctx context.Context, texts []string) ([]string, error) {
		return strings.Split(strings.ToUpper(strings.Join(texts, "\n")), "\n"), nil
	}
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		texts := dataflowtest.FromSlice(g, "texts", []string{"ready", "set", "go"})
		loud, _ := dataflow.CallBatch(texts, "shout", 100, shout, dataflow.Concurrency(4))
		file.WriteJSON(loud, "out", "-")
	})
	// Output:
	// "READY"
	// "SET"
	// "GO"
}
