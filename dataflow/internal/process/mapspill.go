package process

import (
	"encoding/binary"
	"math"
	"reflect"
	"slices"
	"strings"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/keytree"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A spilledIndex takes the place of the sets of an [index] that is too large for the memory of a
// step with a disk. Each key of the stream has a tree of its map keys, in a table that evicts.
// That is slower than the sets, because each change goes through the tree at once.
type spilledIndex struct {
	table        *state.Table // of keytree.Node, by key of the stream and number
	keys         *entryKeys
	mapKeys      *subkeys
	canonicalize func(k unsafe.Pointer)
	tree         keytree.Tree
	of           key    // whose tree is in use
	hash         uint64 // of that key
	buf          []byte
	spare        []string           // of the last loop
	hidden       []*map[string]bool // for each loop in progress, the keys that were added since it began
}

// nodeBytes is the size of a full node. A miss reads a page anyway, but a change copies its node.
const nodeBytes = 1024

func newSpilledIndex(m *MapCell) (x *spilledIndex, err error) {
	x = &spilledIndex{mapKeys: m.keys.sub, canonicalize: m.keyType.Canonicalize}
	x.tree = keytree.Tree{Nodes: x, NodeBytes: nodeBytes}
	if x.keys, err = numberedKeys[int64](m.keys.stream); err != nil {
		return nil, err
	}
	spec := x.keys.spec(tableSpec{name: m.name + "/keys", putOnly: true}, reflect.TypeFor[keytree.Node]())
	x.table, err = state.OpenScratch(m.backend, spec)
	return x, err
}

// treeOf returns the tree of a key of the stream, which is valid until the next call.
func (x *spilledIndex) treeOf(of key) *keytree.Tree {
	x.of, x.hash = of, x.keys.stream.hash(of)
	return &x.tree
}

func (x *spilledIndex) entry(number int64) (unsafe.Pointer, uint64) {
	return x.keys.of(&x.of, unsafe.Pointer(&number)), state.SubHash(x.hash, uint64(number))
}

// Get implements [keytree.Nodes].
func (x *spilledIndex) Get(number int64) (n keytree.Node) {
	if p := x.table.Get(x.entry(number)); p != nil {
		n = *(*keytree.Node)(p)
	}
	return n
}

// Put implements [keytree.Nodes].
func (x *spilledIndex) Put(number int64, n keytree.Node) {
	entry, hash := x.entry(number)
	x.table.Put(entry, hash, unsafe.Pointer(&n))
}

// Delete implements [keytree.Nodes].
func (x *spilledIndex) Delete(number int64) { x.table.Delete(x.entry(number)) }

// hide is [index.hide].
func (x *spilledIndex) hide(k unsafe.Pointer) {
	text := x.encode(k)
	for _, hidden := range x.hidden {
		if *hidden == nil {
			*hidden = map[string]bool{}
		}
		(*hidden)[text] = true
	}
}

// each is [index.each].
func (x *spilledIndex) each(of key, r Range, fetch func(keys raw.Slice), f func(k unsafe.Pointer) bool) {
	c := keytree.Cursor{Backward: r.Backward, AtEnd: r.Backward && r.Start == nil}
	if r.Start != nil {
		c.Key = x.encode(r.Start)
	}
	var ahead []string
	var keys raw.Slice
	var hidden map[string]bool
	encoded := x.spare
	x.spare, x.hidden = nil, append(x.hidden, &hidden)
	defer func() { // loops of iter.Pull may end in any order
		clear(encoded)
		x.spare, x.hidden = encoded, slices.DeleteFunc(x.hidden, func(h *map[string]bool) bool { return h == &hidden })
	}()

	for n := 1; ; n = min(2*n, leafLen) { // a loop that soon ends fetches little
		if len(ahead) == 0 {
			encoded = x.treeOf(of).Next(&c, encoded[:0])
			if ahead = encoded; len(ahead) == 0 {
				return
			}
		}
		some := ahead[:min(n, len(ahead))]
		ahead = ahead[len(some):]
		x.mapKeys.Truncate(&keys, 0)
		for _, text := range some {
			x.decode(text, x.mapKeys.Extend(&keys))
		}
		if fetch != nil {
			fetch(keys)
		}
		for i, text := range some {
			if !hidden[text] && !f(x.mapKeys.At(keys, i)) {
				return
			}
		}
	}
}

const signBit = 1 << 63

// encode returns a string for a map key, such that strings have the order of [orderOf].
func (x *spilledIndex) encode(k unsafe.Pointer) string {
	var bits uint64
	switch v := reflect.NewAt(x.mapKeys.Reflect(), k).Elem(); {
	case naturalOrders[v.Kind()] == nil:
		x.buf, _ = x.mapKeys.codec.Append(x.buf[:0], k) // a key that cannot be encoded fails the next checkpoint
		return string(x.buf)
	case v.Kind() == reflect.String:
		return strings.Clone(v.String())
	case v.CanInt():
		bits = uint64(v.Int()) ^ signBit
	case v.CanUint():
		bits = v.Uint()
	case v.Float() >= 0: // also -0
		bits = math.Float64bits(v.Float()) | signBit
	case v.Float() < 0:
		bits = ^math.Float64bits(v.Float())
	} // NaN is 0
	x.buf = binary.BigEndian.AppendUint64(x.buf[:0], bits)
	return string(x.buf)
}

// decode is the reverse of encode. The key shares no memory with the text.
func (x *spilledIndex) decode(text string, k unsafe.Pointer) {
	data := unsafe.Slice(unsafe.StringData(text), len(text))
	switch v := reflect.NewAt(x.mapKeys.Reflect(), k).Elem(); {
	case naturalOrders[v.Kind()] == nil:
		v.SetZero()
		_, _ = x.mapKeys.codec.Decode(data, k) // encode has made the bytes
	case v.Kind() == reflect.String:
		v.SetString(strings.Clone(text))
	case v.CanInt():
		v.SetInt(int64(binary.BigEndian.Uint64(data) ^ signBit))
	case v.CanUint():
		v.SetUint(binary.BigEndian.Uint64(data))
	case strings.Trim(text, "\x00") == "":
		v.SetFloat(math.NaN())
		x.canonicalize(k)
	case data[0] >= 0x80:
		v.SetFloat(math.Float64frombits(binary.BigEndian.Uint64(data) ^ signBit))
	default:
		v.SetFloat(math.Float64frombits(^binary.BigEndian.Uint64(data)))
	}
}
