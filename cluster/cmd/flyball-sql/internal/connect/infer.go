package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/parquet"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/connector/rowformat"
)

// inferringKinds are the connectors whose tables can be sampled.
var inferringKinds = []string{"file", "objects"}

// Infer returns the columns of a table of files or objects, from a sample. It reads that with the table's own source,
// so that patterns, compression and encodings mean the same as in the job.
func Infer(ctx context.Context, name string, options *connector.Options) ([]connector.Column, error) {
	o := &connector.Options{At: options.At}
	o.List = slices.DeleteFunc(slices.Clone(options.List), func(x connector.Option) bool {
		return slices.Contains([]string{"follow", "by_date", "splits", "row_groups"}, x.Name)
	})
	kind := strings.ToLower(o.Text("connector"))
	if !slices.Contains(inferringKinds, kind) {
		return nil, errors.New("only the connectors 'postgres', 'file' and 'objects' know them; declare the columns")
	}
	path := o.Required("path", "in/*.csv")
	if info, err := os.Stat(path); path == "-" || err == nil && !info.IsDir() && !info.Mode().IsRegular() {
		return nil, errors.New("a pipe can be read only once; declare the columns")
	}
	s := sampler{ctx, &connector.Table{Name: name, Step: name, Options: o, Zone: time.UTC}, kind == "objects"}
	switch formatOf(o, path) {
	case "csv":
		return rowformat.InferCSV(s.table, s.lines)
	case "json":
		return rowformat.InferJSON(s.lines)
	case "parquet":
		return rowformat.InferParquet(parquet.Format[row](), s.files)
	}
	return nil, o.Fail("format", "events of Debezium need declared columns")
}

// WithInferences lets the connectors of [Infer] among all explain the types that it has inferred. It returns all.
func WithInferences(all map[string]connector.Connector, found connector.Inferences) map[string]connector.Connector {
	for _, kind := range inferringKinds {
		all[kind] = connector.Inferred{Connector: all[kind], Inferences: found}
	}
	return all
}

// A sampler reads the beginnings of a table's files.
type sampler struct {
	ctx      context.Context
	table    *connector.Table
	inBucket bool
}

func (s sampler) lines(l rowformat.Lines[row], size rowformat.Sample) error {
	if s.inBucket {
		return s.files(l.File(), size)
	}
	return s.read(func(g *dataflow.Graph) dataflow.Stream[row] { return readLines(g, s.table, l, nil) }, size)
}

func (s sampler) files(f format.File[row], size rowformat.Sample) error {
	return s.read(func(g *dataflow.Graph) dataflow.Stream[row] {
		if s.inBucket {
			return readObjects(g, s.table, f, nil)
		}
		return file.ReadFormat(g, s.table.Step, s.table.Options.Text("path"), f, parquetOptions(s.table)...)
	}, size)
}

// read reads a sample of the source that add adds to a graph. Only its decoder looks at the records.
func (s sampler) read(add func(*dataflow.Graph) dataflow.Stream[row], size rowformat.Sample) error {
	g, err := dataflow.Define("sample", dataflow.BestEffort, func(g *dataflow.Graph, _ struct{}) {
		_ = discard{}.Append(add(g), &connector.Table{Step: s.table.Step + "/sample"}) // it returns no error
	}).Build(&struct{}{})
	if err := errors.Join(s.table.Options.Err(), err); err != nil {
		return err
	}
	var cancel context.CancelCauseFunc
	s.ctx, cancel = context.WithCancelCause(s.ctx)
	defer cancel(nil)
	err = s.readSource(g.Steps[0].Source.Source, sampleSite(s.table.Step, cancel), size)
	return cmp.Or(context.Cause(s.ctx), err)
}

// sampleSite returns the site of a source that fails where a job would wait for its service.
func sampleSite(step string, fail func(error)) operator.Site {
	return operator.Site{
		Step: step, Log: slog.New(slog.DiscardHandler),
		Count: func(string, int64) {}, Gauge: func(string, func() float64) {},
		Idle: func(string) func() { return func() {} },
		Wait: func(what string) func() {
			fail(fmt.Errorf("that needs %s; try again, or declare the columns", what))
			return func() {}
		},
	}
}

func (s sampler) readSource(source operator.Source, site operator.Site, size rowformat.Sample) error {
	if starter, ok := operator.As[operator.Starter](source); ok {
		if err := starter.Start(s.ctx, site); err != nil {
			return err
		}
	}
	splits, err := source.Splits(s.ctx)
	if err != nil {
		return err
	}
	n := min(len(splits), size.Files)
	for i := range n {
		if err := s.readSplit(source, splits[i*len(splits)/n], size.Rows/n, size.Begin); err != nil {
			return err
		}
	}
	return nil
}

// readSplit reads at least the given number of pieces of a split, or all. It leaves bad ones to the job. Begin is as in
// [rowformat.Sample].
func (s sampler) readSplit(
	source operator.Source, split operator.Split, pieces int, begin func(func() operator.Origin),
) error {
	r, err := source.Open(s.ctx, split, nil)
	if err != nil {
		return err
	}
	defer r.Close()
	if lines, ok := operator.As[interface{ Origin() operator.Origin }](r); ok && begin != nil {
		begin(lines.Origin)
	}
	pool := operator.NewPool[row]()
	for pieces > 0 && err == nil {
		f := &operator.Fetch{Batch: pool.Get()}
		err = r.Read(s.ctx, f)
		pieces -= f.Batch.Len()
		if f.Refused != nil {
			pieces -= f.Refused.Len()
		}
		f.Release()
	}
	if err == io.EOF {
		return nil
	}
	return err
}
