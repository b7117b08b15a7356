package cluster_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// Each of these types has one optional method that the engine cannot call.
type (
	badSource      struct{ dataflow.Source[int64] }
	badReader      struct{ dataflow.Reader[int64] }
	badSink        struct{}
	badWriter      struct{}
	badTransaction struct{}
	badFormat      struct{ format.Format[int64] }
	badDestination struct{}
	badProcessor   struct{ seer }
	badSide        struct{}
)

func (*badSource) Restored([]operator.Committed)                                {}
func (badReader) Committed(context.Context, uint64, []operator.Committed) error { return nil }
func (badSink) Start(context.Context) error                                     { return nil }
func (*badWriter) Filled() bool                                                 { return false }
func (badTransaction) Remainder() []byte                                        { return nil }
func (badFormat) CheckAppend() error                                            { return nil }
func (badDestination) Headers() []byte                                          { return nil }
func (*badProcessor) OnTimer(*dataflow.Context[int64, int64], time.Time) error  { return nil }
func (badSide) Validate() bool                                                  { return true }

func (s badSource) Unwrap() any                                           { return s.Source }
func (badSink) Delivery() operator.Delivery                               { return operator.Transactional }
func (badSink) Recover(context.Context, operator.Recovery) error          { return nil }
func (badSink) Commit(context.Context, []byte) error                      { return nil }
func (badWriter) Write(context.Context, *operator.Records[int64]) error   { return nil }
func (badWriter) Prepare(uint64) (operator.Prepared, error)               { return badTransaction{}, nil }
func (badWriter) Close() error                                            { return nil }
func (badTransaction) Persist(context.Context) ([]byte, error)            { return []byte{1}, nil }
func (badFormat) Append(dst []byte, n *int64) ([]byte, error)             { return fmt.Append(dst, *n), nil }
func (badDestination) Send(context.Context, uint64, []outbox.Batch) error { return nil }
func (badSide) Load() (map[int64]int64, error)                            { return nil, nil }

func (s badSource) Open(ctx context.Context, split operator.Split, offset []byte) (dataflow.Reader[int64], error) {
	r, err := s.Source.Open(ctx, split, offset)
	return badReader{r}, err
}

func (badSink) Open(context.Context, operator.Place) (dataflow.Writer[int64], error) {
	return badWriter{}, nil
}

// TestNearMissesAreLogged expects one warning for each mistake, whatever the parallelism, and none about the built-in
// connectors.
func TestNearMissesAreLogged(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		dir := t.TempDir()
		same := func(n int64) int64 { return n }
		flow := dataflow.Define("bad", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			numbers := dataflowtest.SourceOf[int64](t, func(g *dataflow.Graph) { gen.Sequence(g, "numbers", 100) })
			s := dataflow.Read(g, "in", badSource{numbers})
			s = dataflow.Process(dataflow.KeyBy(s, "key", same), "see", func() badProcessor { return badProcessor{} })
			s = dataflow.Lookup(s, "look", badSide{}, same, func(n, _ int64, _ bool) (int64, bool) { return n, true })
			dataflow.Write(s, "out", badSink{})
			dataflow.Write(s, "send", outbox.Sink(badDestination{}, badFormat{}.Append))
			file.WriteFormat(s, "lines", filepath.Join(dir, "out"), format.Lines(badFormat{}, ".txt"))
		})

		var logged bytes.Buffer
		job, err := cluster.Start(t.Context(), flow, nil, cluster.Config{
			Parallelism: 3, Logger: slog.New(slog.NewTextHandler(&logged, nil)),
		})
		if err == nil {
			err = job.Wait()
		}
		methods := strings.Fields("Restored Committed Start Filled Remainder CheckAppend Headers OnTimer Validate")
		if n := strings.Count(logged.String(), "never calls"); err != nil || n != len(methods) {
			t.Errorf("got error %v and %d warnings, want %d:\n%s", err, n, len(methods), &logged)
		}
		for _, method := range methods {
			wantAll(t, logged.String(), "never calls "+method+" of cluster_test.bad")
		}
	})
}
