package nats

import (
	"context"
	"strings"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/changes"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// bucketPrefix begins the name of a bucket's stream.
const bucketPrefix = "KV_"

// A Bucket is a key-value bucket of JetStream.
type Bucket struct{ stream Stream }

// Bucket returns a key-value bucket for [ReadTable].
func (s Server) Bucket(name string) Bucket {
	return Bucket{Stream{server: s, name: bucketPrefix + name, isBucket: true}}
}

// String names the bucket and its server.
func (b Bucket) String() string { return b.stream.String() }

// A Change is a record of the source of a table. Options of [ReadTable] have it as their type.
type Change[V any] struct {
	Key string
	// Row is the new value. It is zero if Deleted or IsCheck is true.
	Row     V
	Deleted bool
	// IsCheck says that the record is part of a comparison of the table with the bucket, and has no value.
	IsCheck bool
	// Time is when the bucket stored the change, or for a check the latest change.
	Time time.Time

	mark changes.Mark
}

// ReadTableJSON is [ReadTable] for JSON values.
func ReadTableJSON[V any](
	g *dataflow.Graph, name string, from Bucket, opts ...dataflow.ReadOption[Change[V]],
) dataflow.Table[string, V] {
	return ReadTable(g, name, from, format.JSON[V](), opts...)
}

// ReadTable reads a key-value bucket as a table. A row is the latest value of its key. To delete or purge the key
// deletes the row. A value that cannot be decoded goes to the policy of [dataflow.OnError]. The step that stores the
// rows has the name of the source followed by /rows.
//
// Keys can also vanish without a trace, for example if the markers of deletions are removed while the flow is down. So
// the source reads the bucket again at each start, deletes the rows that it lacks, and counts them as "swept". It also
// does so if the bucket has dropped any message, after a pause of a hundred times the last reading, between 30
// seconds and an hour. A bucket with a TTL is refused, unless it has limit markers.
func ReadTable[V any](
	g *dataflow.Graph, name string, from Bucket, f format.Format[V], opts ...dataflow.ReadOption[Change[V]],
) dataflow.Table[string, V] {
	mark := func(change unsafe.Pointer) changes.Mark { return (*Change[V])(change).mark }
	s := changeSource[V]{newSource(g, name, from.stream, f), f, changes.Groups(g)}
	records := dataflow.Read(g, name, s, opts...)
	byKey := dataflow.KeyBy(records, name+"/key", func(c Change[V]) string { return c.Key }, changes.Route(g, mark))
	return changes.Table(g, byKey, name, changes.Rules[Change[V], V]{
		Row: func(c *Change[V]) (*V, bool) {
			if c.Deleted {
				return nil, false
			}
			return &c.Row, c.IsCheck
		},
		Complete: func(*Change[V], *V, func(string, int, string)) error { return changes.ErrIgnore },
		Mark:     mark,
	})
}

type changeSource[V any] struct {
	*source
	format format.Format[V]
	groups int
}

func (s changeSource[V]) Open(
	ctx context.Context, split operator.Split, offset []byte,
) (dataflow.Reader[Change[V]], error) {
	r, err := s.open(ctx, split, offset)
	if err != nil {
		return nil, err
	}
	return changeReader[V]{newTableReader(r, s.groups), s.format}, nil
}

type changeReader[V any] struct {
	*tableReader
	format format.Format[V]
}

func (r changeReader[V]) Read(ctx context.Context, in *operator.Intake[Change[V]]) error {
	return r.readTable(ctx, in, func(e entry) error {
		c := &in.Slots(1)[0]
		*c = Change[V]{
			Key: e.key, Deleted: e.isDeleted, IsCheck: e.isCheck, Time: time.Unix(0, e.time).UTC(), mark: e.mark,
		}
		if !e.isDeleted && !e.isCheck {
			if err := r.format.Decode(e.value, &c.Row); err != nil {
				return err
			}
		}
		in.TakeAt(operator.Timestamp(e.time))
		return nil
	})
}

// An entry is a [Change] whose value has not been decoded.
type entry struct {
	key                string
	value              []byte
	isDeleted, isCheck bool
	time               int64
	mark               changes.Mark
}

// entryOf returns the change of a message with the subject $KV.BUCKET.KEY.
func entryOf(d *delivery) entry {
	_, key, _ := strings.Cut(strings.TrimPrefix(d.Subject, "$KV."), ".")
	return entry{key: key, value: d.Data, time: d.time, isDeleted: marksRemoval(d.Header)}
}
