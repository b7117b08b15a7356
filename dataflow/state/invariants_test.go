//go:build invariants

package state

import (
	"math"
	"strings"
	"testing"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/invariants"
)

func (a *agenda) update(key int64) *int64 {
	p, _ := a.table.Update(unsafe.Pointer(&key), a.hash(key))
	return (*int64)(p)
}

func (a *agenda) delete(key int64) { a.table.Delete(unsafe.Pointer(&key), a.hash(key)) }

// fill adds the keys 1 to n, each due at its own time.
func (a *agenda) fill(n int64) {
	for key := range n {
		a.set(key+1, key+1)
	}
}

func TestViolations(t *testing.T) {
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	detach := func(a *agenda) *Detached {
		d, err := a.Detach([]int{0})
		check(err)
		return d
	}
	empty := func() *agenda { return newAgenda(t, Config{Groups: 1}, 0) }
	// In each case p points at the value of key 0.
	for _, c := range []struct {
		name, want string
		spills     bool
		f          func(a *agenda, p *int64)
	}{
		{"write after growth", "has moved", false, func(a *agenda, p *int64) { a.fill(4); *p++; a.update(1) }},
		{"read after growth", "is stale", false, func(a *agenda, p *int64) {
			a.fill(4)
			a.table.Put(unsafe.Pointer(new(int64(1))), a.hash(1), unsafe.Pointer(p))
		}},
		{"write after eviction", "has moved", true, func(a *agenda, p *int64) {
			a.table.evict(a.table.groups[0], 1)
			*p++
			a.update(0)
		}},
		{"write after a move", "has moved", false, func(a *agenda, p *int64) {
			check(empty().Attach(detach(a)))
			*p++
			check(a.Capture(new(discard), false))
		}},
		{"write after deletion", "deleted entry", false, func(a *agenda, p *int64) {
			a.delete(0)
			a.update(1)
			*p++
			a.update(1)
		}},
		{"write after two deletions", "deleted entry", false, func(a *agenda, p *int64) {
			a.update(1)
			a.delete(0)
			a.delete(1)
			*p++
			a.update(2)
		}},
		{"write after a capture", "after a capture", false, func(a *agenda, p *int64) {
			check(a.Capture(new(discard), false))
			*p++
			a.Abort()
		}},
		{"wrong offset", "no int64 at offset 4", false, func(a *agenda, _ *int64) {
			a.table.valueOffset -= 4
			a.table.newRows()
		}},
		{"group of another subtask", "another subtask", false, func(a *agenda, _ *int64) { detach(a); a.update(0) }},
		{"two owners", "two subtasks", false, func(a *agenda, _ *int64) {
			d := detach(a)
			check(empty().Attach(d))
			check(empty().Attach(d))
		}},
		{"item after the horizon", "after the horizon", true, func(a *agenda, _ *int64) {
			a.fill(2)
			a.index.horizon = Due{}
			a.index.Pop(math.MaxInt64)
		}},
		{"entry without an item", "had no item", true, func(a *agenda, _ *int64) {
			a.index.horizon = Due{At: 5}
			a.index.Pop(math.MaxInt64)
		}},
		{"entry that was not listed", "has no item", true, func(a *agenda, _ *int64) {
			a.index.checkHorizon([]int{0})
		}},
	} {
		cfg := Config{Groups: 1, Owned: []int{0}}
		if c.spills {
			cfg.Disk, cfg.Limit = new(shelf), func(int64) int64 { return 1 << 30 }
		}
		a := newAgenda(t, cfg, 0)
		if got := invariants.Catch(func() { c.f(a, a.update(0)) }); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want a violation with %q", c.name, got, c.want)
		}
	}
}
