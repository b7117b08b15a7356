package cluster

import (
	"context"
	"fmt"
	"iter"
	"reflect"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A TableUpdate is a step in the stream of a served table. Apply its fields in their order.
type TableUpdate[K comparable, V any] struct {
	// Start says to drop the copy of the table. The first update has it, and a later one may, as after a restart.
	Start   bool
	Changes []RowChange[K, V]
	// Commit is 0 while the copy is incomplete. Otherwise the copy is now the table at this commit.
	Commit uint64
}

// A RowChange sets or deletes the row of a key. A deleted key may have had no row in the copy.
type RowChange[K comparable, V any] struct {
	Key     K
	Row     V // zero for a deletion
	Deleted bool
}

// ErrWatchLimit is in the error of [Job.Watch] if the job has too many watchers, or if this one is too slow.
var ErrWatchLimit = actors.ErrWatchLimit

// Watch returns the stream of a table that the flow passes to [dataflow.Serve] with the option [dataflow.Listable]. K
// and V are the types of its keys and rows. The stream has all rows, mixed with their changes, up to the first update
// with a Commit. To list the table, stop there. Then follow the changes of each later commit, which no failure takes
// back.
//
// Each loop over the result is a new stream. It ends with an error, such as ctx.Err(). After [ErrUnavailable], as for
// [Job.Row], and after [ErrWatchLimit], another loop may succeed. A slow loop never holds up the job.
func (j *Job) Watch[K comparable, V any](ctx context.Context, table string) iter.Seq2[TableUpdate[K, V], error] {
	return watch[K, V](ctx, j, table, nil)
}

// WatchKey is like [Job.Watch] for the row of one key. It works on every served table.
func (j *Job) WatchKey[K comparable, V any](
	ctx context.Context, table string, key K,
) iter.Seq2[TableUpdate[K, V], error] {
	return watch[K, V](ctx, j, table, key)
}

// watch adds the types to [watchValues].
func watch[K comparable, V any](
	ctx context.Context, j *Job, table string, key any,
) iter.Seq2[TableUpdate[K, V], error] {
	return func(yield func(TableUpdate[K, V], error) bool) {
		var changes []RowChange[K, V]
		err := watchValues(ctx, j, valueWatch{
			table: table, key: key, keyType: reflect.TypeFor[K](), rowType: reflect.TypeFor[V](),
			add: func(deleted bool) (key, row any) {
				changes = append(changes, RowChange[K, V]{Deleted: deleted})
				return &changes[len(changes)-1].Key, &changes[len(changes)-1].Row
			},
			yield: func(start bool, commit uint64) bool {
				u := TableUpdate[K, V]{start, changes, commit}
				changes = nil
				return yield(u, nil)
			},
		})
		if err != nil {
			yield(TableUpdate[K, V]{}, err)
		}
	}
}

// A valueWatch is a stream without its types.
type valueWatch struct {
	table            string
	key              any // nil for the whole table
	keyType, rowType reflect.Type
	// add adds a change to the next update, and returns pointers to its key and its row.
	add func(deleted bool) (key, row any)
	// yield passes that update on, and reports whether the stream goes on.
	yield func(start bool, commit uint64) bool
}

// watchValues runs a stream. It returns nil if the caller has ended it.
//
//go:noinline
func watchValues(ctx context.Context, j *Job, q valueWatch) error {
	job, err := runnerOf(j).Job()
	if err != nil {
		return fmt.Errorf("watch table %q: %w: %w", q.table, ErrUnavailable, err)
	}
	w, err := actors.InspectorOf(job.(*actors.Job)).WatchValues(ctx, q.table, q.keyType, q.rowType, q.key)
	if ctx.Err() != nil && err != nil {
		return ctx.Err()
	} else if err != nil {
		return err
	}
	defer w.Close()

	for err == nil {
		var updates []actors.Update
		updates, err = w.Next(ctx)
		for _, u := range updates {
			if err = operator.Call(func() error { return q.decode(w.Step.Served, u.Changes) }); err != nil {
				break
			}
			if !q.yield(u.Start, u.Commit) {
				return nil
			}
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return fmt.Errorf("watch table %q: %w", q.table, err)
}

// decode adds some changes, which may be nil, to the next update.
func (q *valueWatch) decode(text operator.RowText, changes *actors.Changes) error {
	if changes == nil {
		return nil
	}
	for _, c := range changes.All {
		key, row := q.add(c.IsDeleted)
		value, err := text.DecodeKey(c.Key)
		if err != nil {
			return err
		}
		reflect.ValueOf(key).Elem().Set(value)
		if c.IsDeleted {
			continue
		}
		if value, err = text.Decode(c.Row); err != nil {
			return err
		}
		reflect.ValueOf(row).Elem().Set(value)
	}
	return nil
}
