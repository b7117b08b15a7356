package main

// A table is a hash table with linear probing. It lists the entries that have changed since the last checkpoint.
type table[V any] struct {
	slots   []slot[V] // a power of two; at most half are used
	used    int
	unused  []entry[V] // memory for the next entries
	changed []*entry[V]
}

type slot[V any] struct {
	key   int64
	entry *entry[V]
}

type entry[V any] struct {
	key       int64
	isChanged bool
	value     V
}

func hash(key int64) uint64 {
	h := uint64(key) * 0x9e3779b97f4a7c15
	return (h ^ h>>29) * 0xbf58476d1ce4e5b9
}

// get returns the entry of a key. It creates the entry if there is none.
func (t *table[V]) get(key int64) *entry[V] {
	if old := t.slots; 2*t.used >= len(old) {
		t.slots = make([]slot[V], max(64, 2*len(old)))
		for _, s := range old {
			if s.entry != nil {
				*t.find(s.key) = s
			}
		}
	}
	s := t.find(key)
	if s.entry == nil {
		if len(t.unused) == 0 {
			t.unused = make([]entry[V], 1024)
		}
		*s, t.unused = slot[V]{key, &t.unused[0]}, t.unused[1:]
		s.entry.key = key
		t.used++
	}
	return s.entry
}

// find returns the slot of a key, or the empty one where it belongs.
func (t *table[V]) find(key int64) *slot[V] {
	for i := hash(key) >> 24; ; i++ {
		if s := &t.slots[i&uint64(len(t.slots)-1)]; s.key == key || s.entry == nil {
			return s
		}
	}
}

// change enters e in the next checkpoint.
func (t *table[V]) change(e *entry[V]) {
	if !e.isChanged {
		e.isChanged, t.changed = true, append(t.changed, e)
	}
}

// code codes the entries that have changed.
func (t *table[V]) code(c *coder, value func(*coder, *V)) {
	if n := c.length(len(t.changed)); c.loads() {
		for range n {
			var key int64
			c.ints(&key)
			value(c, &t.get(key).value)
		}
	}
	for _, e := range t.changed {
		c.ints(&e.key)
		value(c, &e.value)
		e.isChanged = false
	}
	t.changed = t.changed[:0]
}

// A stock has empty lists for reuse.
type stock[E any] [][]E

// append appends e to a list. If the list has no memory, it takes one from the stock.
func (s *stock[E]) append(list []E, e E) []E {
	if last := len(*s) - 1; cap(list) == 0 && last >= 0 {
		list, *s = (*s)[last], (*s)[:last]
	}
	return append(list, e)
}

// put moves a list to the stock.
func (s *stock[E]) put(list *[]E) {
	if cap(*list) > 0 {
		*s, *list = append(*s, (*list)[:0]), nil
	}
}
