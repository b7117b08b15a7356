//go:build !invariants

package invariants

import (
	"testing"
	"unsafe"
)

func TestValueHasNoSize(t *testing.T) {
	if size := unsafe.Sizeof(Value[[4]int]{}); size != 0 {
		t.Errorf("a Value has %d bytes without the tag", size)
	}
}
