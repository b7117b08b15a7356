package lookup

import (
	"sync"
	"time"
)

// A Cache keeps rows for a time, up to a number of bytes. The oldest row leaves first. Any goroutine may call its
// methods.
type Cache struct {
	ttl   time.Duration
	limit int64

	mu      sync.Mutex
	entries map[string]*entry
	oldest  *entry // entries are linked in the order in which they came
	newest  *entry
	bytes   int64
}

type entry struct {
	key     string
	row     Row
	expires time.Time
	next    *entry
}

// size estimates the memory of an entry with its place in the map.
func (e *entry) size() int64 { return int64(len(e.key)+cap(e.row))*9/8 + 160 }

// NewCache returns a cache, which keeps nothing if ttl is 0.
func NewCache(ttl time.Duration, limit int64) *Cache {
	return &Cache{ttl: ttl, limit: limit, entries: map[string]*entry{}}
}

// Get returns the row of a key, or nil.
func (c *Cache) Get(key []byte, now time.Time) Row {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.entries[string(key)]; e != nil && now.Before(e.expires) {
		return e.row
	}
	return nil
}

// Put keeps a row that was asked for at a time.
func (c *Cache) Put(key string, row Row, asked time.Time) {
	e := &entry{key: key, row: row, expires: asked.Add(c.ttl)}
	if c.ttl <= 0 || e.size() > c.limit {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.oldest != nil && (c.bytes+e.size() > c.limit || !asked.Before(c.oldest.expires)) {
		old := c.oldest
		c.oldest, c.bytes = old.next, c.bytes-old.size()
		if c.entries[old.key] == old {
			delete(c.entries, old.key)
		}
	}
	if c.oldest == nil {
		c.oldest = e
	} else {
		c.newest.next = e
	}
	c.newest, c.entries[key], c.bytes = e, e, c.bytes+e.size()
}

// Bytes returns the estimated memory of the rows.
func (c *Cache) Bytes() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bytes
}
