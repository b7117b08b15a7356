package dataflowtest

import (
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
)

// SourceOf returns the source that a connector's verb adds to a flow, for
// [TestSource]. T is the type of the source's records.
func SourceOf[T any](t testing.TB, verb func(g *dataflow.Graph)) dataflow.Source[T] {
	t.Helper()
	g, err := graphOf(dataflow.BestEffort, verb)
	if err != nil {
		t.Fatal(err)
	}
	return unwrap[dataflow.Source[T]](t, g.Steps[0].Source.Source)
}

// SinkOf returns the sink that a connector's verb adds to a flow, for [TestSink].
func SinkOf[T any](t testing.TB, verb func(s dataflow.Stream[T])) dataflow.Sink[T] {
	t.Helper()
	g, err := graphOf(dataflow.BestEffort, func(g *dataflow.Graph) { verb(scripted[T](g, "in")) })
	if err != nil {
		t.Fatal(err)
	}

	for _, s := range g.Steps {
		if s.Sink != nil {
			return unwrap[dataflow.Sink[T]](t, s.Sink)
		}
	}
	t.Fatal("the verb adds no sink")
	return nil
}

func unwrap[C any](t testing.TB, erased any) C {
	t.Helper()
	u, ok := erased.(interface{ Unwrap() any })
	if !ok {
		t.Fatalf("a %T is not the step of a connector", erased)
	}
	connector, ok := u.Unwrap().(C)
	if !ok {
		t.Fatalf("the connector is a %T, not a %T", u.Unwrap(), &connector)
	}
	return connector
}
