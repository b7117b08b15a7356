// Package footprint estimates how much memory Go allocates for values and maps. Operators use it to account for the
// structures that they derive from their tables.
package footprint

import (
	"math/bits"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
)

// Object returns the bytes that the allocator takes for a value of a size.
func Object(size uintptr) int64 {
	switch {
	case size <= 24:
		return int64(size+7) &^ 7
	case size <= 256:
		return int64(size+15) &^ 15
	}
	return int64(size + size/16)
}

// Map returns the bytes of a map that has had up to peak entries, each of a size. A map doubles when it is 7/8 full,
// and never shrinks.
func Map(peak int, size uintptr) int64 {
	if peak == 0 {
		return 0
	}
	return Object(1 << bits.Len(uint(peak*8/7)|7) * (size + 1))
}

// Boxed returns the bytes that a value of type t takes outside of its [raw.Box].
func Boxed(t *raw.Type) int64 {
	var b raw.Box
	t.In(&b) // allocates a value that does not fit
	if b == (raw.Box{}) {
		return 0
	}
	return Object(t.Size())
}
