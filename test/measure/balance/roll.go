package main

import (
	"maps"
	"sync"
)

// A roll notes which posts have been served, and by which node. It is safe for concurrent use.
type roll struct {
	mu       sync.Mutex
	isServed []bool // by the number of a post
	repeated int64
	byNode   map[string]int64
}

// A tally compares the posts that were served with the first posts of the source.
type tally struct{ Posts, Repeated, Missing int64 }

func (r *roll) add(node string, number int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for int64(len(r.isServed)) <= number {
		r.isServed = append(r.isServed, false)
	}
	if r.isServed[number] {
		r.repeated++
	}
	r.isServed[number] = true
	r.byNode[node]++
}

// served returns the number of posts that each node has served.
func (r *roll) served() map[string]int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.byNode)
}

// tally counts the posts up to the last one that was served. A post that is still in flight counts as missing.
func (r *roll) tally() tally {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := tally{Posts: int64(len(r.isServed)), Repeated: r.repeated}
	for _, isServed := range r.isServed {
		if !isServed {
			t.Missing++
		}
	}
	return t
}
