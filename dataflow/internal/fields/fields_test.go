package fields

import (
	"database/sql"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"
	"unsafe"
)

type (
	Deep  struct{ Z int8 }
	Other struct{ O int }
	Named struct{ N int }
	count int
	inner struct {
		ID int16
		Deep
	}
	record struct {
		ID int8
		inner
		*Other
		Named `x:"named"`
		time.Time
		count
		Skipped int `x:"-"`
		Kept    int `y:"-"`
		hidden  int
		tagged  int `x:"tagged"`
	}
)

func TestOf(t *testing.T) {
	v := reflect.ValueOf(&record{count: 1, hidden: 2, tagged: 3}).Elem()
	var got []string
	for _, f := range Of(v.Type(), "x", func(f reflect.StructField) bool { return f.Name == "Time" }) {
		got = append(got, fmt.Sprintf("%s %q %t %t", f.Path, f.Spec, f.IsEmbeddedPointer(), f.Err != nil))
		if at := v.FieldByIndex(f.Index); at.Type() != f.Type ||
			at.Addr().UnsafePointer() != unsafe.Add(v.Addr().UnsafePointer(), f.Offset) {
			t.Errorf("%s: the index %v and the offset %d lead to different fields", f.Path, f.Index, f.Offset)
		}
	}
	want := []string{
		`ID "" false false`, `inner.ID "" false false`, `inner.Deep.Z "" false false`, `Other "" true false`,
		`Named "named" false false`, `Time "" false false`, `Kept "" false false`, `tagged "tagged" false true`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestIsNull(t *testing.T) {
	type similar struct {
		V     int
		Valid bool
	}
	for v, want := range map[any]bool{
		sql.NullTime{}: true, sql.Null[int8]{}: true, similar{}: false, sql.TxOptions{}: false, 0: false,
	} {
		if got := IsNull(reflect.TypeOf(v)); got != want {
			t.Errorf("%T: got %t", v, got)
		}
	}
}
