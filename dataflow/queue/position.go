package queue

import (
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A position is the offset of a source. No reader can go back to it: it only tells which receipts a commit covers.
type position struct {
	hasSubscribed bool
	taken         uint64    // deliveries so far, with repeats
	takenAt       time.Time // of the latest one
	letters       letters
}

const positionVersion = 1

func (p *position) encode() []byte {
	if !p.hasSubscribed {
		return nil
	}
	b := binary.AppendUvarint([]byte{positionVersion}, p.taken)
	b = binary.AppendUvarint(b, uint64(max(0, p.takenAt.Unix())))
	for _, l := range p.letters.order {
		b = binary.LittleEndian.AppendUint64(binary.AppendUvarint(b, p.taken-l.taken), l.hash)
	}
	return b
}

func parsePosition(b []byte) (p position, err error) {
	if len(b) == 0 {
		return p, nil
	}
	isValid := b[0] == positionVersion
	b = b[1:]
	next := func() uint64 {
		v, n := binary.Uvarint(b)
		isValid, b = isValid && n > 0, b[max(n, 0):]
		return v
	}
	p.hasSubscribed, p.taken = true, next()
	if seconds := next(); seconds > 0 {
		p.takenAt = time.Unix(int64(seconds), 0)
	}
	for isValid && len(b) > 0 {
		age := next()
		if isValid = isValid && len(b) >= 8 && age <= p.taken; isValid {
			p.letters.add(binary.LittleEndian.Uint64(b), p.taken-age)
			b = b[8:]
		}
	}
	if !isValid {
		return position{}, errOtherSource()
	}
	return p, nil
}

func errOtherSource() error {
	return operator.Permanent(errors.New("the checkpoint has the position of another kind of source; " +
		remedy.Say(remedy.StartAnew)))
}

// letters are the latest deliveries that became dead letters. These never reach the step that drops repeats, so the
// source remembers them itself, for as long as their acknowledgement may get lost. The zero value is empty.
type letters struct {
	order  []letter          // by taken
	latest map[uint64]uint64 // the highest taken of each hash
}

type letter struct{ hash, taken uint64 }

// hashOf covers the body, so that a corrected message under the same ID is no repeat.
func hashOf(d *Delivery) uint64 {
	h := xxhash.New()
	for _, s := range []string{d.Topic, "\x00", d.ID, "\x00"} {
		_, _ = h.WriteString(s) // a hash cannot fail
	}
	_, _ = h.Write(d.Body)
	return h.Sum64()
}

func (l *letters) add(hash, taken uint64) {
	if l.latest == nil {
		l.latest = map[uint64]uint64{}
	}
	l.order, l.latest[hash] = append(l.order, letter{hash, taken}), taken
}

func (l *letters) has(hash uint64) bool {
	_, ok := l.latest[hash]
	return ok
}

// keepAfter forgets the letters up to a delivery.
func (l *letters) keepAfter(taken uint64) {
	n := 0
	for ; n < len(l.order) && l.order[n].taken <= taken; n++ {
		if old := l.order[n]; l.latest[old.hash] == old.taken {
			delete(l.latest, old.hash)
		}
	}
	if n > 0 {
		l.order = slices.Delete(l.order, 0, n)
	}
}
