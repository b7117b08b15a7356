package lookup

import (
	"math/rand/v2"
	"strconv"
	"testing"
	"time"
)

// TestCache compares a cache with a map that forgets nothing.
func TestCache(t *testing.T) {
	const ttl, limit = 300 * time.Second, 20_000
	c, random := NewCache(ttl, limit), rand.New(rand.NewPCG(1, 2))
	type put struct {
		size int
		at   time.Time
	}
	latest, hits := map[string]put{}, 0
	for i := range 20_000 {
		now, key := time.Unix(int64(i), 0), strconv.Itoa(random.IntN(100))
		if row := c.Get([]byte(key), now); row != nil {
			hits++
			if p := latest[key]; len(row) != p.size || now.Sub(p.at) >= ttl {
				t.Fatalf("at %d key %s has %d bytes; the latest is %+v", i, key, len(row), p)
			}
		}
		if random.IntN(4) == 0 {
			latest[key] = put{1 + random.IntN(200), now}
			c.Put(key, make(Row, latest[key].size), now)
		}
		if c.Bytes() > limit {
			t.Fatalf("the cache has %d bytes", c.Bytes())
		}
	}
	if hits < 5000 {
		t.Errorf("only %d hits", hits)
	}
}
