package table

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A RowReader writes the key and the row that an entry of state stands for, or returns false if it stands for none. Key
// and row are zero before the call.
type RowReader func(entry, value, key, row unsafe.Pointer) (bool, error)

// EmitRows implements [operator.RowEmitter] for rows that are stored in t. Pool is that of the step's updates.
func EmitRows(t *state.Table, group int, pool operator.Shape, out operator.Outbox, read RowReader) (err error) {
	updates := operator.ViewOf(pool.New()).Value
	after, _ := updates.Reflect().FieldByName("After")
	var detacher *Detacher
	if codec.HasReferences(after.Type) {
		detacher = detacherOf(after.Type)
	}

	to, update := operator.NewUntypedOutlet(pool, 0), updates.New() // its key is first, and its kind Inserted
	row := unsafe.Add(update, after.Offset)
	t.RangeGroups([]int{group}, func(entry, value unsafe.Pointer) bool {
		updates.Zero(update)
		var has bool
		if has, err = read(entry, value, update, row); has && err == nil && detacher != nil {
			err = detacher.Detach(row)
		}
		if has && err == nil {
			err = to.Put(update, operator.MinTimestamp, out)
		}
		return err == nil
	})
	if err != nil {
		return err
	}
	return to.Flush(out)
}
