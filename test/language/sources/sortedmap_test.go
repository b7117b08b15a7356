//go:build system

package sources

import (
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
)

// A sorted is the map of one key: a SortedMap, or the model of one.
type sorted interface {
	put(k, v int)
	delete(k int)
	deleteBefore(k int)
	loop(kind, k int) iter.Seq2[int, int] // All, Backward, From or Before
	len() int
}

// exercise changes and reads a map at random, also within loops, and returns a digest of what it has read.
func exercise(m sorted, seed int) (digest int) {
	r := rand.New(rand.NewPCG(uint64(seed), 1))
	see := func(n int) { digest = (digest*31 + n) % 1_000_003 }
	var act func(depth, near int)
	act = func(depth, near int) {
		k := r.IntN(600)
		if depth > 0 {
			k = near + r.IntN(9) - 4
		}
		switch n := r.IntN(400); {
		case n < 200:
			m.put(k, r.IntN(1000))
		case n < 330:
			m.delete(k)
		case n < 331:
			m.deleteBefore(k / 2)
		case n < 340:
			see(m.len())
		case depth < 2:
			left, changes := 1+r.IntN(100>>(4*depth)), r.IntN(3)
			for k, v := range m.loop(r.IntN(4), k) {
				see(k)
				see(v)
				for range changes {
					act(depth+1, k)
				}
				left--
				if left == 0 {
					break
				}
			}
		}
	}
	for range 40 {
		act(0, 0)
	}
	return digest
}

// modelMap has each entry's value and the tick at which the entry was added.
type modelMap struct {
	entries map[int][2]int
	tick    int
}

func (m *modelMap) put(k, v int) {
	e, ok := m.entries[k]
	m.tick++
	if !ok {
		e[1] = m.tick
	}
	m.entries[k] = [2]int{v, e[1]}
}

func (m *modelMap) delete(k int) { delete(m.entries, k) }
func (m *modelMap) len() int     { return len(m.entries) }

func (m *modelMap) deleteBefore(k int) {
	maps.DeleteFunc(m.entries, func(x int, _ [2]int) bool { return x < k })
}

func (m *modelMap) loop(kind, start int) iter.Seq2[int, int] {
	return func(yield func(int, int) bool) {
		keys, began := slices.Sorted(maps.Keys(m.entries)), m.tick
		keys = slices.DeleteFunc(keys, func(k int) bool { return kind == 2 && k < start || kind == 3 && k >= start })
		if kind%2 == 1 {
			slices.Reverse(keys)
		}
		for _, k := range keys {
			if e, ok := m.entries[k]; ok && e[1] <= began && !yield(k, e[0]) {
				return
			}
		}
	}
}

// exerciser exercises its state with each record as the seed.
type exerciser struct {
	state dataflow.SortedMap[int, int]
	c     dataflow.Scope
	err   error
}

func (p *exerciser) Process(c *dataflow.Context[int, int], seed int) error {
	p.c = c
	c.Emit(exercise(p, seed))
	return p.err
}

func (p *exerciser) check(err error) {
	if err != nil {
		p.err = err
	}
}

func (p *exerciser) put(k, v int)       { p.check(p.state.Put(p.c, k, v)) }
func (p *exerciser) delete(k int)       { p.check(p.state.Delete(p.c, k)) }
func (p *exerciser) deleteBefore(k int) { p.check(p.state.DeleteBefore(p.c, k)) }

func (p *exerciser) len() int {
	n, err := p.state.Len(p.c)
	p.check(err)
	return n
}

func (p *exerciser) loop(kind, k int) iter.Seq2[int, int] {
	m := p.state
	return []iter.Seq2[int, int]{m.All(p.c), m.Backward(p.c), m.From(p.c, k), m.Before(p.c, k)}[kind]
}

func TestSortedMapEqualsModelWhileLoopsChangeIt(t *testing.T) {
	for i, opts := range [][]dataflow.StateOption{nil, {dataflow.TTL(time.Hour)}} {
		t.Run(fmt.Sprint(len(opts), " options"), func(t *testing.T) {
			script := dataflowtest.NewScript[int]()
			models := [2]modelMap{{entries: map[int][2]int{}}, {entries: map[int][2]int{}}}
			var want []int
			for seed := 100 * i; seed < 100*i+8; seed++ {
				script.At(0, seed)
				want = append(want, exercise(&models[seed%2], seed))
			}
			if n := models[0].len(); n < 70 {
				t.Fatalf("%d entries fill too few leaves", n)
			}
			dataflowtest.Operator(t, script, func(s dataflow.Stream[int]) {
				out := dataflow.Process(dataflow.KeyBy(s, "key", func(n int) int { return n % 2 }), "map",
					func() *exerciser { return &exerciser{state: dataflow.NewSortedMap[int, int]("m", opts...)} })
				dataflowtest.Expect(out, "out", want...)
			})
		})
	}
}
