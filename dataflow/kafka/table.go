package kafka

import (
	"cmp"
	"fmt"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/changes"
)

// A Change is a record of a topic that sets or deletes a row of a table.
type Change[K comparable, V any] struct {
	Key K
	// Row is the new row. It is zero if Deleted is true.
	Row     V
	Deleted bool
	// Unchanged has the columns that the record omits because their values have not changed. If the
	// row does not exist yet and has a field for one of them, that is an error; see [ZeroUnavailable].
	Unchanged []string
	// Partition and Offset are the place of the record.
	Partition int32
	Offset    int64
}

// ReadTable reads a compacted topic as a table. A row is the newest JSON value of its key. A
// tombstone deletes the row, or is counted as "removals" if it has no key. Keys are JSON, or text if
// K is a string. Both may be in the envelope of Kafka Connect; see [ReadFormat].
//
// The number of partitions must not change, because only the records of one partition are in order.
// If a partition is added, the flow stops with an error. The step that stores the rows has the name
// of the source followed by /rows.
func ReadTable[K comparable, V any](
	g *dataflow.Graph, name string, from Topic, opts ...dataflow.ReadOption[Change[K, V]],
) dataflow.Table[K, V] {
	return ReadTableFormat[K](g, name, from, format.JSON[V](), opts...)
}

// ReadTableFormat is [ReadTable] for values in any format, such as Avro. Keys are still JSON or
// text. A key that begins with the ID of a schema in a registry is bad input; see [ReadTableWithKeys].
func ReadTableFormat[K comparable, V any](
	g *dataflow.Graph, name string, from Topic, f format.Format[V], opts ...dataflow.ReadOption[Change[K, V]],
) dataflow.Table[K, V] {
	keys := plainKeys[K](f, format.IsJSON(f))
	return ReadTableFunc(g, name, from, rowDecoder(keys, f), withFormats(g, name, opts, f)...)
}

// ReadTableWithKeys is [ReadTable] for keys and values in any format, such as Avro.
func ReadTableWithKeys[K comparable, V any](
	g *dataflow.Graph, name string, from Topic, f RecordFormat[K, V], opts ...dataflow.ReadOption[Change[K, V]],
) dataflow.Table[K, V] {
	decode := rowDecoder(decodeWith(f.keys), f.values)
	return ReadTableFunc(g, name, from, decode, withFormats(g, name, opts, f.keys, f.values)...)
}

// rowDecoder returns the function that decodes the records of a compacted topic.
func rowDecoder[K comparable, V any](key func([]byte, *K) error, f format.Format[V]) func(Record, *Change[K, V]) error {
	value := decodeWith(f)
	return func(r Record, to *Change[K, V]) error {
		if r.Key == nil && value(r.Value, new(V)) == ErrTombstone {
			return ErrTombstone
		}
		if err := key(r.Key, &to.Key); err != nil {
			return keyError(err)
		}
		err := value(r.Value, &to.Row)
		if to.Deleted = err == ErrTombstone; to.Deleted {
			return nil
		}
		return err
	}
}

// ZeroUnavailable lets a table take a row whose first record omits columns, because the database
// has not logged their large values (TOAST). A compacted topic may have only such a record. The
// fields are zero until the values change. The counter "unavailable" of the step that stores the
// rows counts these rows. By default the flow stops.
func ZeroUnavailable[K comparable, V any]() dataflow.ReadOption[Change[K, V]] {
	return option[Change[K, V]]("ZeroUnavailable", func(r *reading) error {
		r.zeroUnavailable = true
		return nil
	})
}

// ReadTableFunc is [ReadTable] with a function that decodes a record. Partition and Offset are
// already set.
func ReadTableFunc[K comparable, V any](
	g *dataflow.Graph, name string, from Topic, decode func(r Record, to *Change[K, V]) error,
	opts ...dataflow.ReadOption[Change[K, V]],
) dataflow.Table[K, V] {
	g.Need(name, "function", decode)
	var zeroUnavailable bool
	fixed := option[Change[K, V]]("ReadTable", func(r *reading) error {
		r.fixedPartitions, zeroUnavailable = true, r.zeroUnavailable
		return nil
	})

	records := ReadFunc(g, name, from, func(r Record, to *Change[K, V]) error {
		to.Partition, to.Offset = r.Partition, r.Offset
		return decode(r, to)
	}, append(opts[:len(opts):len(opts)], fixed)...)
	byKey := dataflow.KeyBy(records, name+"/key", func(c Change[K, V]) K { return c.Key })
	return changes.Table(g, byKey, name, changes.Rules[Change[K, V], V]{
		Row: func(c *Change[K, V]) (*V, bool) {
			if c.Deleted {
				return nil, false
			}
			return &c.Row, len(c.Unchanged) > 0
		},
		Complete: func(c *Change[K, V], stored *V, leaveOut func(string, int, string)) error {
			kept, err := copyColumns(cmp.Or(stored, new(V)), &c.Row, c.Unchanged)
			if err == nil && stored == nil && len(kept) > 0 {
				if zeroUnavailable {
					leaveOut("unavailable", 1, "REPLICA IDENTITY FULL for the table, and a new snapshot of it")
				} else {
					err = unavailableError(kept)
				}
			}
			if err != nil {
				return fmt.Errorf("%s/%d at %d: %w", from.Name, c.Partition, c.Offset, err)
			}
			return nil
		},
	})
}
