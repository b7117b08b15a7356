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
	return objects.Store{
		Endpoint: literal(o, "endpoint"), Region: o.Text("region"), CA: o.Text("tls_ca"),
		AccessKey: literal(o, "access_key"), SecretKey: o.Secret("secret_key"), SessionToken: o.Secret("session_token"),
		Addressing: o.OneOf("addressing", "path", "virtual"), Encryption: o.Text("encryption"),
	}.Bucket(name), key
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
	}
	if t.Options.Err() == nil {
		objects.Write(rows, t.Step, bucket, f, all...)
	}
	return t.Options.Err()
}
