package process

import (
	"reflect"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// Versions is the state of the table in dataflow.AsOf: for each key the row at the watermark, and the
// versions that are ahead of the watermark.
//
// Invariant: the times of a key's coming versions rise. An update removes those that are not before
// it, because each record that could see one of them sees the update, which is later in the table's
// order. So the table's order holds even if its event times go back.
//
// A key with coming versions has a timer, so that they are removed even if no record asks for them.
type Versions struct {
	Handle
	version   *raw.Type // a versionHead and a row
	row       *raw.Type
	rowOffset uintptr
	rows      *state.Table // of version
	coming    *state.Table // of slices of versions
	scratch   unsafe.Pointer
	none      unsafe.Pointer // a zero version
}

// versionHead has the memory layout of the first fields of a version.
type versionHead struct {
	at     operator.Timestamp
	exists bool
}

// NewVersions adds the state to a processor. Row is a nil pointer to a row.
//
//go:noinline
func NewVersions(m *Operator, row any) *Versions {
	v := &Versions{Handle: NewHandle("rows", row, WithGroup("rows"))}
	t := reflect.StructOf([]reflect.StructField{
		{Name: "At", Type: reflect.TypeFor[operator.Timestamp]()},
		{Name: "Exists", Type: reflect.TypeFor[bool]()},
		{Name: "Row", Type: v.value},
	})
	v.version, v.row, v.rowOffset = raw.TypeOf(t), raw.TypeOf(v.value), t.Field(2).Offset
	v.scratch, v.none = v.version.New(), v.version.New()
	m.states = append(m.states, v)
	m.HandleTimers(v.sweep)
	return v
}

func (v *Versions) bind(s *Scope, b *state.Backend) (err error) {
	v.owner = s
	rows, coming := v.valueTable("rows as of the watermark"), v.valueTable("coming rows")
	rows.putOnly, coming.name = true, "rows/coming"
	if v.rows, err = s.whole.open(b, rows, v.version.Reflect()); err != nil {
		return err
	}
	v.coming, err = s.whole.open(b, coming, reflect.SliceOf(v.version.Reflect()))
	return err
}

func (v *Versions) timeOf(list raw.Slice, i int) operator.Timestamp {
	return (*versionHead)(v.version.At(list, i)).at
}

// Current returns the row for the record in progress. If there is none, it returns a zero row and false.
func (v *Versions) Current() (row unsafe.Pointer, found bool) {
	s := v.owner
	v.promote()
	p := v.rows.Get(s.entry, s.hash)
	if p == nil || (*versionHead)(p).at > s.At {
		return unsafe.Add(v.none, v.rowOffset), false
	}
	return unsafe.Add(p, v.rowOffset), true
}

// Update adds a version with the time of the call in progress.
func (v *Versions) Update(row unsafe.Pointer, exists bool) {
	s := v.owner
	*(*versionHead)(v.scratch) = versionHead{s.At, exists}
	v.row.Copy(unsafe.Add(v.scratch, v.rowOffset), row)

	if watermark := s.keyWatermark(s.watermark); s.At <= watermark {
		if s.At < watermark && s.At != operator.MinTimestamp {
			s.Count("late", 1)
		}
		v.coming.Delete(s.entry, s.hash)
		v.store(v.scratch)
		return
	}

	p, created := v.coming.Update(s.entry, s.hash)
	list := (*raw.Slice)(p)
	n := list.Len
	for n > 0 && v.timeOf(*list, n-1) >= s.At {
		n--
	}
	if n < list.Len {
		v.version.Truncate(list, n)
	}
	v.version.Append(list, v.scratch)
	if created {
		s.SetEventTimer(s.At.Time())
	}
}

// store makes a version the row of the key.
func (v *Versions) store(version unsafe.Pointer) {
	s := v.owner
	if (*versionHead)(version).exists {
		v.rows.Put(s.entry, s.hash, version)
	} else {
		v.rows.Delete(s.entry, s.hash)
	}
}

// promote applies the key's versions up to its watermark. It returns the time of the last version
// that remains, if there is one.
func (v *Versions) promote() (last operator.Timestamp, remains bool) {
	s := v.owner
	list := (*raw.Slice)(v.coming.Get(s.entry, s.hash))
	if list == nil {
		return 0, false
	}
	n, watermark := 0, s.keyWatermark(s.watermark)
	for n < list.Len && v.timeOf(*list, n) <= watermark {
		n++
	}
	last = v.timeOf(*list, list.Len-1)
	if n == 0 {
		return last, true
	}

	v.store(v.version.At(*list, n-1))
	if n == list.Len {
		v.coming.Delete(s.entry, s.hash)
		return 0, false
	}
	p, _ := v.coming.Update(s.entry, s.hash)
	list = (*raw.Slice)(p)
	for i := range n {
		v.version.Zero(v.version.At(*list, i))
	}
	*list = raw.Slice{Data: v.version.At(*list, n), Len: list.Len - n, Cap: list.Cap - n}
	return last, true
}

// sweep handles the timer of a key.
func (v *Versions) sweep(time.Time) error {
	if last, remains := v.promote(); remains && !v.owner.Ended {
		v.owner.SetEventTimer(last.Time())
	}
	return nil
}
