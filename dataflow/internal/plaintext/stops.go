package plaintext

import (
	"encoding/binary"
	"math/bits"
)

// BlockBytes is the length of the longest text that the methods DecodeBlock take. It is small so that a block and
// its stops stay in the CPU's nearest cache, and a place in a block fits into 16 bits.
const BlockBytes = 4 << 10

// stopMemory has room for the stops of a block: the offsets of its line feeds, separators and quotes.
type stopMemory [BlockBytes]uint16

// find returns the offsets of the bytes in a block that are a line feed, a or b, in order. Neither a nor b may be 0.
func (m *stopMemory) find(text []byte, a, b byte) []uint16 {
	n, from := m.findByVectors(text, a, b)
	return m[:m.findByWords(n, text, from, a, b)]
}

// findByWords adds the stops in text[from:] to the first n, and returns the new number.
func (m *stopMemory) findByWords(n int, text []byte, from int, a, b byte) int {
	feeds, as, bs := bytesOf('\n'), bytesOf(a), bytesOf(b)
	for ; from < len(text); from += 64 {
		var part [64]byte
		copy(part[:], text[from:])
		var found uint64 // one bit for each byte
		for at := 0; at < len(part); at += 8 {
			const gather = 0x0102040810204080 // moves the lowest bits of all bytes into the highest byte
			word := binary.LittleEndian.Uint64(part[at:])
			equal := equalBytes(word, feeds) | equalBytes(word, as) | equalBytes(word, bs)
			found = found>>8 | (equal>>7*gather)&(0xff<<56)
		}
		for ; found != 0; found &= found - 1 {
			m[n] = uint16(from + bits.TrailingZeros64(found))
			n++
		}
	}
	return n
}
