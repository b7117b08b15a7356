package dataflow

import (
	"math/bits"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
)

// spareTails reuses the memory of the tails of lists. Many lists are cleared soon, such as those of records that wait
// for their partner in a join, and each doubling of a tail would be garbage.
//
// Invariant: only its head points at a tail, except during an iteration, whose caller may clear the list or append to
// it. So no tail is reused while there is a reader.
type spareTails struct {
	readers int
	byLog   [chunkLog + 1][]unsafe.Pointer // zeroed memory, by the logarithm of its capacity
}

// spareBytes limits the spare tails of each capacity. That is about what the records of one batch release.
const spareBytes = 16 << 10

// get returns an empty tail with at least a capacity, which is from 1 to chunkLen.
func (s *spareTails) get(t *raw.Type, capacity int) raw.Slice {
	log := bits.Len(uint(capacity - 1))
	last := len(s.byLog[log]) - 1
	if last < 0 {
		return t.Make(1 << log)
	}
	tail := raw.Slice{Data: s.byLog[log][last], Cap: 1 << log}
	s.byLog[log][last], s.byLog[log] = nil, s.byLog[log][:last]
	return tail
}

// put takes a tail that is no longer in the state. A restored one may have any capacity.
func (s *spareTails) put(t *raw.Type, tail *raw.Slice) {
	log := min(bits.TrailingZeros(uint(tail.Cap)), chunkLog)
	bytes := (len(s.byLog[log]) + 1) * (8 + tail.Cap*int(t.Size()))
	if s.readers == 0 && tail.Cap == 1<<log && bytes <= spareBytes {
		t.Truncate(tail, 0)
		s.byLog[log] = append(s.byLog[log], tail.Data)
	}
	*tail = raw.Slice{}
}

// grow makes room in a tail of less than chunkLen elements.
func (s *spareTails) grow(t *raw.Type, tail *raw.Slice) {
	larger := s.get(t, tail.Len+1)
	for i := range tail.Len {
		t.Append(&larger, t.At(*tail, i))
	}
	s.put(t, tail)
	*tail = larger
}
