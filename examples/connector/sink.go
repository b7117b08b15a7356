package connector

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// WriteReports adds a sink that writes the records of each checkpoint to a new file in a directory,
// as lines of JSON.
func WriteReports[T any](s dataflow.Stream[T], name, dir string, opts ...dataflow.Option) {
	dataflow.Write(s, name, &reports[T]{dir: dir}, opts...)
}

// reports stores the records of a transaction in its token. Only Commit writes them to a file.
type reports[T any] struct {
	dir  string
	site operator.Site // of the attempt
}

var _ interface {
	operator.Claimer
	operator.Starter
} = (*reports[any])(nil)

func (r *reports[T]) Start(_ context.Context, site operator.Site) error {
	r.site = site
	return nil
}

func (r *reports[T]) Delivery() operator.Delivery                      { return operator.Transactional }
func (r *reports[T]) Recover(context.Context, operator.Recovery) error { return nil }

// Claim returns an error if the directory has reports of checkpoints after the restored one,
// unless the user has accepted that the flow repeats them.
func (r *reports[T]) Claim(_ context.Context, of operator.Recovery) error {
	if of.Rewound() > 0 {
		cause := fmt.Sprintf("%s may have reports from after checkpoint %d, which would be repeated", r.dir, of.Restored)
		if err := of.Consent.Require(operator.Consent{Repeats: true}, of.Restored, cause, ""); err != nil {
			return err
		}
	}
	_, err := os.Stat(r.dir)
	return operator.Permanent(err)
}

func (r *reports[T]) Open(_ context.Context, p operator.Place) (dataflow.Writer[T], error) {
	prefix := fmt.Sprintf("%s-%s-%06d-%04d", p.State, p.Step, p.Generation, p.Subtask)
	return &writer[T]{prefix: prefix, refuse: r.site.Refuse}, nil
}

// Commit writes a file. If it is called again, it writes the same file again.
func (r *reports[T]) Commit(_ context.Context, token []byte) error {
	var t report
	if err := json.Unmarshal(token, &t); err != nil {
		return err
	}
	return durable.WriteFile(filepath.Join(r.dir, t.Name), t.Lines, 0o666)
}

type writer[T any] struct {
	prefix string
	refuse func(record any, err error) error
	n      int // number of reports so far
	lines  bytes.Buffer
}

// mostBytes limits the memory between two checkpoints.
const mostBytes = 16 << 20

func (w *writer[T]) Write(_ context.Context, b *operator.Records[T]) error {
	for _, v := range b.Values {
		err := json.NewEncoder(&w.lines).Encode(v)
		if err != nil { // such as for NaN
			err = w.refuse(v, err)
		}
		if err != nil {
			return err
		}
	}

	if w.lines.Len() > mostBytes {
		return operator.Permanent(errors.New("reports are too long; take checkpoints more often"))
	}
	return nil
}

func (w *writer[T]) Prepare(uint64) (operator.Prepared, error) {
	if w.lines.Len() == 0 {
		return nil, nil
	}
	w.n++
	t := report{fmt.Sprintf("%s-%06d.json", w.prefix, w.n), bytes.Clone(w.lines.Bytes())}
	w.lines.Reset()
	return t, nil
}

func (w *writer[T]) Close() error { return nil }

type report struct {
	Name  string
	Lines []byte
}

func (t report) Persist(context.Context) ([]byte, error) { return json.Marshal(t) }
