package connect

import (
	"bufio"
	"context"
	"errors"
	"io"
	"sync"
	"syscall"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/connector/rowformat"
)

// A printer is the connector 'print', and the destination of its sinks.
type printer struct {
	writeOnly
	appendOnly     // it gets updates as weights
	tables     int // with several, each line begins with a name

	mu  sync.Mutex
	out io.Writer
}

func (p *printer) Append(rows dataflow.Stream[row], t *connector.Table, opts ...dataflow.Option) error {
	encode := func(b []byte, r *row) ([]byte, error) { return p.appendLine(b, t, *r), nil }
	if t.Options.OneOf("format", "text", "json") == "json" {
		object := rowformat.JSONEncoder(t)
		encode = func(b []byte, r *row) ([]byte, error) { return append(object(b, *r), '\n'), nil }
	}
	p.tables++
	dataflow.Write(rows, t.Step, outbox.Sink(p, encode), opts...)
	return t.Options.Err()
}

func (p *printer) appendLine(b []byte, t *connector.Table, r row) []byte {
	if p.tables > 1 {
		b = append(b, rowformat.Word(t.Name)+": "...)
	}
	return append(rowformat.AppendLine(b, t, r), '\n')
}

func (p *printer) CommitCost() operator.CommitCost { return operator.Cheap }

// Send prints the lines of a checkpoint.
func (p *printer) Send(ctx context.Context, _ uint64, batches []outbox.Batch) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := bufio.NewWriter(p.out)
	for _, piece := range batches[0].Pieces {
		records, err := piece.Load(ctx)
		if err != nil {
			return err
		}
		for _, line := range records.All() {
			_, _ = w.Write(line) // Flush returns the error
		}
	}
	err := w.Flush()
	if errors.Is(err, syscall.EPIPE) {
		return operator.Permanent(err)
	}
	return err
}
