//go:build invariants

package raw

import (
	"reflect"
	"strings"
	"testing"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/invariants"
)

func TestWrongPointers(t *testing.T) {
	text, flag, number := TypeOf(reflect.TypeFor[string]()), TypeOf(reflect.TypeFor[bool]()),
		TypeOf(reflect.TypeFor[int64]())
	numbers, to, spoilt := []int64{7, 7, 7, 7}, "kept", number.New()
	number.Spoil(spoilt)
	p := unsafe.Pointer(&numbers[0])
	for want, f := range map[string]func(){
		"no string at offset 0":   func() { text.Copy(unsafe.Pointer(&to), p) },
		"not point at a string":   func() { text.At(Slice{p, 2, 2}, 1) },
		"no bool at offset 0":     func() { flag.Zero(p) },
		"no slice at offset 0":    func() { TypeOf(reflect.TypeFor[[]byte]()).Zero(p) },
		"not aligned":             func() { number.Zero(unsafe.Add(p, 1)) },
		"stale":                   func() { number.Copy(p, spoilt) },
		"length 3 and capacity 2": func() { number.Extend(&Slice{p, 3, 2}) },
	} {
		if got := invariants.Catch(f); !strings.Contains(got, want) {
			t.Errorf("got %q, want a violation with %q", got, want)
		}
	}
	if to != "kept" || [4]int64(numbers) != [4]int64{7, 7, 7, 7} {
		t.Errorf("memory was touched: %q, %v", to, numbers)
	}
}
