package operator

import (
	"fmt"
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// UntypedRecords is a [Records] without the type of its records, for operators that are
// compiled once.
//
// Invariant: its fields are where those of a Records are, and those of an [UntypedKeyed] where those of a Keyed are.
type UntypedRecords struct {
	header
	Values raw.Slice
	Times  []Timestamp
}

// UntypedKeyed is a [Keyed] without the types of its keys and records.
type UntypedKeyed struct {
	UntypedRecords
	Keys   raw.Slice
	Hashes []uint64
}

func recordsOf(h *header) *UntypedRecords { return (*UntypedRecords)(unsafe.Pointer(h)) }

// keyedOf returns the whole of a batch that has keys.
func keyedOf(r *UntypedRecords) *UntypedKeyed {
	if invariants.Enabled && r.pool != nil && r.pool.Key == nil {
		invariants.Failf("a %v is used as a batch with keys", r.pool.batch)
	}
	return (*UntypedKeyed)(unsafe.Pointer(r))
}

// Batch returns the batch with its type. It must have come from a pool.
func (r *UntypedRecords) Batch() Batch { return r.self }

// A View gives access to the batches of one type without that type.
type View struct {
	// Key and Value are the types of the keys and the records. Key is nil for [Records].
	Key, Value *raw.Type
	batch      reflect.Type
}

// ViewOf returns the view of batches of the type of b, which may be a nil pointer:
//
//	ViewOf((*Keyed[K, T])(nil))
func ViewOf(b Batch) View {
	v := View{batch: reflect.TypeOf(b)}
	values, _ := v.batch.Elem().FieldByName("Values")
	v.Value = raw.TypeOf(values.Type.Elem())
	if keys, ok := v.batch.Elem().FieldByName("Keys"); ok {
		v.Key = raw.TypeOf(keys.Type.Elem())
	}
	if invariants.Enabled {
		v.checkLayout()
	}
	return v
}

// checkLayout checks that the batches have their fields where the untyped ones have them.
func (v *View) checkLayout() {
	untyped := reflect.TypeFor[UntypedKeyed]()
	for f := range v.batch.Elem().Fields() {
		if u, _ := untyped.FieldByName(f.Name); f.IsExported() && (u.Type == nil || u.Offset != f.Offset) {
			invariants.Failf("the field %s of a %v is not where an untyped batch has it", f.Name, v.batch)
		}
	}
}

// check checks that the slices of a batch have one length, and values of the view's types.
func (v *View) check(r *UntypedRecords) {
	v.Value.CheckSlice(r.Values)
	n := r.Values.Len
	fits := len(r.Times) == n
	if v.Key != nil {
		k := keyedOf(r)
		v.Key.CheckSlice(k.Keys)
		fits = fits && k.Keys.Len == n && len(k.Hashes) == n
	}
	if !fits {
		invariants.Failf("a %v has %d records, but not as many event times, keys or hashes", v.batch, n)
	}
}

// Records returns b without its type. It panics if b is not of the view's type.
func (v *View) Records(b Batch) *UntypedRecords {
	if t := reflect.TypeOf(b); t != v.batch {
		panic(fmt.Errorf("a batch is a %v, not a %v", t, v.batch))
	}
	r := (*UntypedRecords)(reflect.ValueOf(b).UnsafePointer())
	if invariants.Enabled {
		v.check(r)
	}
	return r
}

// Keyed is like [View.Records] for a view of batches with keys.
func (v *View) Keyed(b Batch) *UntypedKeyed {
	if v.Key == nil {
		panic(fmt.Errorf("a %v has no keys", v.batch))
	}
	return keyedOf(v.Records(b))
}
