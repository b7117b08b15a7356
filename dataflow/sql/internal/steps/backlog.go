package steps

import (
	"encoding/binary"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A backlog has records that a step has not applied yet, by key group and in no order.
type backlog struct {
	// chunks is a stored format. A key is its own hash. A value is a series of records, each with a byte for the input,
	// the weight as a varint, and the key and the row behind their lengths as uvarints.
	chunks *state.Keyed[uint64, string]
	open   [][]byte // by key group; not state, and empty behind a barrier
	serial uint32
}

const chunkSize = 8 << 10

func (l *backlog) openState(b *state.Backend) (err error) {
	identity := func(key uint64) uint64 { return key }
	l.chunks, err = state.Open(b, state.Spec[uint64, string]{Name: "backlog", Hash: identity, PutOnly: true})
	if err == nil {
		l.chunks.Table().Presenter().Hidden = true
	}
	l.open = make([][]byte, b.Groups())
	return err
}

func (l *backlog) add(group, port int, key row.Row, c Change) {
	b := binary.AppendVarint(append(l.open[group], byte(port)), c.Weight)
	b = append(binary.AppendUvarint(b, uint64(len(key))), key...)
	b = append(binary.AppendUvarint(b, uint64(len(c.Row))), c.Row...)
	if len(b) >= chunkSize {
		l.store(group, b)
		b = b[:0]
	}
	l.open[group] = b
}

// seal stores the open chunk of a key group.
func (l *backlog) seal(group int) {
	if b := l.open[group]; len(b) > 0 {
		l.store(group, b)
	}
	l.open[group] = nil
}

// store stores a chunk under an unused key of its group.
func (l *backlog) store(group int, chunk []byte) {
	const stride = 0x9e3779b1 // odd, and spreads the hashes
	for {
		l.serial += stride
		key := state.LowestHash(group, uint64(len(l.open))) | uint64(l.serial)
		if l.chunks.Get(key, key) == nil {
			l.chunks.Put(key, key, new(text(chunk))) // the table copies it
			return
		}
	}
}

// maxDrained limits the chunks whose records are sorted into runs together.
const maxDrained = 32

// drain removes the records of a key group. It adds them to r in portions, and calls apply after each.
func (l *backlog) drain(group int, r *runs, apply func() error) error {
	l.seal(group)
	var keys []uint64
	l.chunks.RangeGroups([]int{group}, func(key uint64, _ *string) bool {
		keys = append(keys, key)
		return true
	})
	slices.Sort(keys)
	for portion := range slices.Chunk(keys, maxDrained) {
		for _, key := range portion {
			decodeChunk(*l.chunks.Get(key, key), r) // the text outlives its entry
			l.chunks.Delete(key, key)
		}
		err := apply()
		r.reset()
		if err != nil {
			return err
		}
	}
	return nil
}

// decodeChunk adds the records of a chunk to runs. They share its memory.
func decodeChunk(stored string, to *runs) {
	for chunk := unsafe.Slice(unsafe.StringData(stored), len(stored)); len(chunk) > 0; {
		var key, r row.Row
		port := int(chunk[0])
		weight, n := binary.Varint(chunk[1:])
		key, chunk = cutRow(chunk[1+n:])
		r, chunk = cutRow(chunk)
		to.add(port, key, Change{r, weight})
	}
}

func cutRow(b []byte) (r row.Row, rest []byte) {
	size, n := binary.Uvarint(b)
	return row.Row(text(b[n:][:size])), b[n:][size:]
}
