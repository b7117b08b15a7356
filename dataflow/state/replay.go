package state

import (
	"encoding/binary"
	"errors"
	"iter"
	"maps"
	"math"
	"slices"
	"unsafe"
)

// A Replay merges the [Changes] of one state in successive commits into a run for each key group. The zero value is
// ready to use.
type Replay struct {
	groups map[int]*[]byte // the changes of each key group, oldest first
}

// A change is a put or a deletion in [Changes].
type change struct {
	group     int
	entry     []byte // key and value
	keyLen    int
	isDeleted bool
}

var errChange = errors.New("a change of state is incomplete")

// cutChange returns the first change in data, and the data behind it.
func cutChange(data []byte) (c change, rest []byte, err error) {
	var head [3]uint64
	for i := range head {
		v, n := binary.Uvarint(data)
		if n <= 0 || v > math.MaxInt32 {
			return c, nil, errChange
		}
		head[i], data = v, data[n:]
	}
	size := head[1] + max(head[2], 1) - 1
	if size > uint64(len(data)) {
		return c, nil, errChange
	}
	return change{int(head[0]), data[:size], int(head[1]), head[2] == 0}, data[size:], nil
}

// Add adds the data of the next commit.
func (r *Replay) Add(data []byte) error {
	if r.groups == nil {
		r.groups = map[int]*[]byte{}
	}
	for len(data) > 0 {
		c, rest, err := cutChange(data)
		if err != nil {
			return err
		}
		changes := r.groups[c.group]
		if changes == nil {
			changes = new([]byte)
			r.groups[c.group] = changes
		}
		*changes, data = append(*changes, data[:len(data)-len(rest)]...), rest
	}
	return nil
}

// Blocks yields the blocks of the runs, which have the last change of each key. Their State is not set.
func (r *Replay) Blocks() iter.Seq[Block] {
	return func(yield func(Block) bool) {
		var m merger
		for _, group := range slices.Sorted(maps.Keys(r.groups)) {
			for _, b := range blocksOf(group, m.merge(*r.groups[group])) {
				if !yield(b) {
					return
				}
			}
		}
	}
}

// A merger has the memory for merging one key group after the other.
type merger struct {
	latest []change
	index  map[string]int // in latest, by encoded key
}

// merge returns the last change of each key in valid data. The result is valid until the next call.
func (m *merger) merge(data []byte) []change {
	if m.index == nil {
		m.index = map[string]int{}
	}
	clear(m.index)
	m.latest = m.latest[:0]
	for len(data) > 0 {
		var c change
		c, data, _ = cutChange(data)
		key := unsafe.String(unsafe.SliceData(c.entry), c.keyLen)
		if i, ok := m.index[key]; ok {
			m.latest[i] = c
		} else {
			m.index[key], m.latest = len(m.latest), append(m.latest, c)
		}
	}
	return m.latest
}

// blocksOf returns a run with some changes. Deletions come first, because equal keys such as 0 and -0 may differ in
// their encoding, and one may have taken the place of the other.
func blocksOf(group int, changes []change) (blocks []Block) {
	for _, kind := range []byte{kindDelete, kindPut} {
		for _, c := range changes {
			if c.isDeleted != (kind == kindDelete) {
				continue
			}
			if len(blocks) == 0 || len(blocks[len(blocks)-1].Data) >= blockBytes.Get() {
				blocks = append(blocks, Block{Group: group, Data: []byte{blockVersion}})
			}
			b := &blocks[len(blocks)-1]
			b.Data = append(append(b.Data, kind), c.entry...)
			b.Entries++
		}
	}
	return blocks
}
