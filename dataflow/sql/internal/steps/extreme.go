package steps

import (
	"math/bits"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// In a [tree], min and max store an integer or a time as a short sort key alone, with its kind as the note. That takes
// half the memory of a general sort key and the value.

// isShortExtreme reports whether a call stores its values in that way.
func (a *Aggregates) isShortExtreme(c *call) bool {
	if !a.isPacked || !c.isSorted || c.Extreme == 0 {
		return false
	}
	k := c.Args[0].Type.Kind
	return k.IsInt() || k.IsTime()
}

// extremeFirst maps numbers so that the call's result is the least. It is its own inverse.
func (c *call) extremeFirst(n int64) int64 {
	if c.Extreme > 0 {
		return ^n
	}
	return n
}

func (a *accumulator) addExtreme(c *context, call *call, v row.Value, weight int64) {
	a.buf = appendShortKey(append(a.buf[:0], call.prefix...), call.extremeFirst(v.N))
	a.sorted.tree.put(c, cell{text(a.buf), weight, int64(v.Kind)})
}

func (a *accumulator) extreme(c *context, call *call) (v row.Value) {
	t := a.sorted.tree
	t.walk(c, t.root(c).Page, call.prefix, func(x cell) bool {
		if key, ok := strings.CutPrefix(x.key, call.prefix); ok {
			v = row.Value{Kind: row.Kind(x.note), N: call.extremeFirst(parseShortKey(key))}
		}
		return false
	})
	return v
}

// appendShortKey appends a sort key: 0x80 plus the number of significant bytes, inverted if n is negative, and these
// bytes in big-endian order. It is a stored format.
func appendShortKey(b []byte, n int64) []byte {
	sign := n >> 63
	size := (bits.Len64(uint64(n^sign)) + 7) / 8
	b = append(b, byte(0x80+size)^byte(sign))
	for i := size - 1; i >= 0; i-- {
		b = append(b, byte(n>>(8*i)))
	}
	return b
}

func parseShortKey(key string) (n int64) {
	if key[0] < 0x80 {
		n = -1
	}
	for i := 1; i < len(key); i++ {
		n = n<<8 | int64(key[i])
	}
	return n
}
