package steps

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A bag has rows with weights for each key. They are an array, whose first element is in the head. So a key with one
// row takes one entry, and a loop needs no index in memory.
type bag struct {
	heads dataflow.Value[head]
	rest  dataflow.MapState[int64, entry]
	// places has the indexes from scanned on, by the hash of the row.
	places dataflow.MapState[[16]byte, int64]
}

const scanned = 4

type head struct {
	Len, Weight int64 // of all entries
	First       entry
}

type entry struct {
	Row     row.Row
	Weight  int64 // not 0
	Matches int64 // for a join
}

func newBag(name string, opts ...dataflow.StateOption) bag {
	return bag{
		dataflow.NewValue[head](name, opts...),
		dataflow.NewMapState[int64, entry](name + "-rest"), dataflow.NewMapState[[16]byte, int64](name + "-places"),
	}
}

func fingerprint(r row.Row) [16]byte {
	sum := sha256.Sum256(unsafe.Slice(unsafe.StringData(string(r)), len(r)))
	return [16]byte(sum[:])
}

func (b *bag) head(c dataflow.Scope) head { return must(b.heads.Get(c)) }

func (b *bag) at(c dataflow.Scope, h *head, i int64) entry {
	if i == 0 {
		return h.First
	}
	return get(c, b.rest, i)
}

// set replaces an entry. The caller must store the head.
func (b *bag) set(c dataflow.Scope, h *head, i int64, e entry) {
	if i == 0 {
		h.First = e
	} else {
		check(b.rest.Put(c, i, e))
	}
}

// add adds the weight of an entry to its row, and returns the bag's previous weight.
func (b *bag) add(c dataflow.Scope, e entry) (before int64) {
	h, i := b.head(c), int64(0)
	before, h.Weight = h.Weight, h.Weight+e.Weight
	for i < min(h.Len, scanned) && b.at(c, &h, i).Row != e.Row {
		i++
	}
	var id [16]byte
	if i == scanned {
		id = fingerprint(e.Row)
		i = cmp.Or(get(c, b.places, id), h.Len)
	}
	if i < h.Len {
		e.Weight += b.at(c, &h, i).Weight
	} else {
		h.Len++
		if i >= scanned {
			check(b.places.Put(c, id, i))
		}
	}

	switch {
	case e.Weight != 0:
		b.set(c, &h, i, e)
	case h.Len == 1:
		check(b.heads.Clear(c))
		return before
	case i >= scanned:
		check(b.places.Delete(c, id))
		fallthrough
	default:
		b.remove(c, &h, i)
	}
	check(b.heads.Set(c, h))
	return before
}

// remove moves the last of several entries to an index.
func (b *bag) remove(c dataflow.Scope, h *head, i int64) {
	if h.Len--; i < h.Len {
		last := b.at(c, h, h.Len)
		b.set(c, h, i, last)
		if i >= scanned {
			check(b.places.Put(c, fingerprint(last.Row), i))
		} else if h.Len >= scanned {
			check(b.places.Delete(c, fingerprint(last.Row)))
		}
	}
	check(b.rest.Delete(c, h.Len))
}

// A sorted is a bag in the order of sort keys. A map key is a sort key followed by a row.
type sorted struct {
	dataflow.SortedMap[string, placed]
}

type placed struct {
	Weight int64
	Cut    int // the length of the sort key
}

func newSorted(name string) sorted { return sorted{dataflow.NewSortedMap[string, placed](name)} }

func (s sorted) add(c dataflow.Scope, key string, p placed) {
	old, _, err := s.Get(c, key)
	if p.Weight += must(old, err).Weight; p.Weight == 0 {
		check(s.Delete(c, key))
	} else {
		check(s.Put(c, key, p))
	}
}

// errNegative is the error for a violation of the package's invariant.
var errNegative = operator.Permanent(errors.New("a row was retracted that had not been inserted; if a function in Go " +
	"has changed, or depends on more than its arguments, fix that and start with new state"))
