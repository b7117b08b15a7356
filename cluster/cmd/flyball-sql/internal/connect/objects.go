package connect

import (
	"cmp"
	"path"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/objects"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/connector/rowformat"
)

// buckets is the connector 'objects'.
type buckets struct{ appendOnly }

// bucketOf returns the bucket in the option path, and the rest of that.
func bucketOf(o *connector.Options) (_ objects.Bucket, key string) {
	rest, isURL := strings.CutPrefix(o.Required("path", "s3://BUCKET/PREFIX"), "s3://")
	name, key, _ := strings.Cut(rest, "/")
	if !isURL || name == "" || strings.ContainsAny(name, ":@?") {
		o.Fail("path", "want 's3://BUCKET/PREFIX'; the endpoint and credentials have options of their own")
	}
	return connectionOf[objects.Store](o).Bucket(name), key
}

func (buckets) Read(g *dataflow.Graph, t *connector.Table) (s connector.Source, err error) {
	_, key := bucketOf(t.Options)
	switch name := formatOf(t.Options, key); {
	case t.Options.Err() != nil:
	case name == "debezium":
		s = rowformat.Store(readObjects(g, t, rowformat.DebeziumInput(t).File(), rowformat.ChangeOptions(t)), t)
	default:
		s.Rows = new(readObjects(g, t, inputOf(t, name), readOptions(t)))
	}
	return s, t.Options.Err()
}

// share needs no change, because the source only lists and gets objects.
func (buckets) share(*connector.Table) ([]string, error) { return nil, nil }

func readObjects[T any](
	g *dataflow.Graph, t *connector.Table, f format.File[T], opts []dataflow.ReadOption[T],
) dataflow.Stream[T] {
	o := t.Options
	bucket, key := bucketOf(o)
	warnOfOrder(g, t, key)
	if dir, name := path.Split(key); strings.ContainsAny(dir, wildcards) {
		o.Fail("path", "only its last part can be a pattern; that matches names in all directories below the rest")
	} else if strings.ContainsAny(name, wildcards) {
		key, opts = dir, append(opts, objects.Match[T](name))
	}
	if o.Bool("follow", false) {
		every, _ := o.Duration("poll")
		opts = append(opts, objects.Follow[T](cmp.Or(every, 10*time.Second)))
	}
	if age, ok := o.Duration("max_age"); ok {
		opts = append(opts, objects.MaxAge[T](age))
	}
	if layout := o.Text("by_date"); layout != "" {
		if !o.Bool("follow", false) {
			o.Fail("by_date", "the source lists only once; add follow = true")
		}
		lateness, _ := o.Duration("lateness")
		if lateness == 0 {
			o.Fail("lateness", "by_date needs the time for which a period stays open, such as lateness = '1 hour'")
		}
		opts = append(opts, objects.ByDate[T](layout, lateness))
	}
	if formatOf(o, o.Text("path")) == "parquet" && o.Bool("row_groups", false) {
		checkReorder(t, "row_groups")
		opts = append(opts, objects.RowGroups[T]())
	}
	opts = appendEnabled(opts, o, map[string]dataflow.ReadOption[T]{
		"skip_unreadable": objects.SkipUnreadable[T](), "all_files": objects.AllFiles[T](),
	})
	return objects.Read(g, t.Step, bucket.At(key), f, opts...)
}

// rolledBytes is the size at which a file or an object with the option roll is finished early.
const rolledBytes = 128 << 20

func (buckets) Append(rows dataflow.Stream[row], t *connector.Table, opts ...dataflow.Option) error {
	bucket, key := bucketOf(t.Options)
	f, compression := outputOf(t, key)
	all := append(sinkOptions[objects.WriteOption](t, opts), objects.Prefix(key), objects.Compress(compression))
	if age, ok := t.Options.Duration("roll"); ok {
		all = append(all, objects.Roll(rolledBytes, age))
	}
	if period, ok := t.Options.Duration("partition_time"); ok {
		all = append(all, objects.PartitionByTime(period))
		if names := listOf(t.Options.Text("time_names")); len(names) > 0 {
			all = append(all, objects.TimeNames(names...))
		}
	}
	all = appendEnabled(all, t.Options, map[string]objects.WriteOption{
		"mark_success": objects.MarkSuccess(), "allow_repeats": objects.AllowRepeats(), "skip_lost": objects.SkipLost(),
	})
	if t.Options.Err() == nil {
		objects.Write(rows, t.Step, bucket, f, all...)
	}
	return t.Options.Err()
}
