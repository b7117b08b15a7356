//go:build system

package e2e

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// countLine is the format of a destination and the number of its flights so far.
const countLine = "[%q,%d]\n"

// writeCounts writes a line for each flight to a sink with cheap commits.
func writeCounts(flights dataflow.Stream[flight], dir string) {
	keyed := dataflow.KeyBy(flights, "by-destination", func(f flight) string { return f.Destination })
	dataflow.Write(dataflow.Rolling(keyed, "counts", agg.Count[flight]()), "counts out", countSink{dir})
}

// A countSink stands for a database on another machine. It makes a file of each transaction. The names are random, so
// a record that is written again shows twice.
type countSink struct{ dir string }

func (countSink) Delivery() operator.Delivery                      { return operator.Transactional }
func (countSink) CommitCost() operator.CommitCost                  { return operator.Cheap }
func (countSink) Recover(context.Context, operator.Recovery) error { return nil }

func (countSink) Open(context.Context, operator.Place) (dataflow.Writer[dataflow.Entry[string, int64]], error) {
	return &countWriter{}, nil
}

func (s countSink) Commit(_ context.Context, token []byte) error {
	name, lines, _ := bytes.Cut(token, []byte("\n"))
	hidden := filepath.Join(s.dir, "."+string(name))
	if err := os.WriteFile(hidden, lines, 0o600); err != nil {
		return err
	}
	return os.Rename(hidden, filepath.Join(s.dir, string(name)))
}

type countWriter struct{ lines []byte }

func (*countWriter) Close() error                              { return nil }
func (*countWriter) Prepare(uint64) (operator.Prepared, error) { panic("the writer has PrepareAt") }

func (w *countWriter) Write(_ context.Context, b *operator.Records[dataflow.Entry[string, int64]]) error {
	for _, e := range b.Values {
		w.lines = fmt.Appendf(w.lines, countLine, e.Key, e.Value)
	}
	return nil
}

func (w *countWriter) PrepareAt(b operator.Barrier) (operator.Prepared, error) {
	if len(w.lines) == 0 {
		return nil, nil
	}
	kind := "checkpoint"
	if b.Interim {
		kind = "interim"
	}
	token := fmt.Appendf(nil, "counts-%s-%d-%s.jsonl\n%s", kind, b.Checkpoint, rand.Text(), w.lines)
	w.lines = w.lines[:0]
	return countToken(token), nil
}

// A countToken has the name of a file in its first line, and then the contents.
type countToken []byte

func (t countToken) Persist(context.Context) ([]byte, error) { return t, nil }
