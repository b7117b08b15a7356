package operator

import (
	"reflect"
	"time"
)

// TakeBehind removes the records from a batch without keys whose event times are more than limit
// behind the latest earlier record. Latest is the latest time before the batch. It returns them in a
// batch of the same pool, each with that latest time, or nil if there are none.
func TakeBehind(b Batch, latest Timestamp, limit time.Duration) Batch {
	r := (*UntypedRecords)(reflect.ValueOf(b).UnsafePointer())
	t, kept := r.pool.Value, 0
	var behind *UntypedRecords
	for i, at := range r.Times {
		if at >= latest.Add(-limit) {
			latest = max(latest, at)
			if kept < i {
				t.Copy(t.At(r.Values, kept), t.At(r.Values, i))
				r.Times[kept] = at
			}
			kept++
			continue
		}
		if behind == nil {
			behind = r.pool.get()
			behind.borrowed = r.borrowed
		}
		t.Append(&behind.Values, t.At(r.Values, i))
		behind.Times = append(behind.Times, latest)
	}
	if behind == nil {
		return nil
	}
	t.Truncate(&r.Values, kept)
	r.Times, r.measured, r.bytes = r.Times[:kept], 0, 0
	return behind.self
}
