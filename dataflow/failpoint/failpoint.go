// Package failpoint (engine only; do not import) names places in the engine, so that a simulator can count how often
// they are reached, and hold or fail a node there.
//
// A point is a variable of the package that it is in:
//
//	var staleEpoch = failpoint.New("control.stale-epoch")
//
// [Point.Hit] marks a rare branch. [Point.At] marks a step at which a fault can strike. Without a handler either costs
// two atomic operations at most, so points stay out of code that runs for each record.
//
// A [Threshold] names a size or age that a simulator can lower.
package failpoint

import (
	"sync"
	"sync/atomic"
)

// A Point is a named place. Any goroutine may call its methods.
type Point struct {
	name string
	hits atomic.Int64
}

// A Handler is called by [Point.At]. It may block, and the step fails with the error that it returns.
type Handler func(point, where string) error

var (
	points  sync.Map // of *Point, by name
	handler atomic.Pointer[Handler]
)

// New returns the point of a name, which has the form "package.event". It panics if the name is taken.
func New(name string) *Point {
	p := &Point{name: name}
	if _, taken := points.LoadOrStore(name, p); taken {
		panic("failpoint: two points are named " + name)
	}
	return p
}

// Hit counts that p was reached.
func (p *Point) Hit() { p.hits.Add(1) }

// At counts that p was reached, and returns the result of the handler, or nil if there is none. Where tells the nodes
// of one process apart: it is a path for a step on a disk, and otherwise the name of the node.
func (p *Point) At(where string) error {
	p.Hit()
	if h := handler.Load(); h != nil {
		return (*h)(p.name, where)
	}
	return nil
}

// Handle makes h the handler of all points of the process, until remove is called. It panics if there is one already.
func Handle(h Handler) (remove func()) {
	if !handler.CompareAndSwap(nil, &h) {
		panic("failpoint: the process has a handler")
	}
	return func() { handler.CompareAndSwap(&h, nil) }
}

// Hits returns how often each point of the program has been reached, by name.
func Hits() map[string]int64 {
	hits := map[string]int64{}
	for name, p := range points.Range {
		hits[name.(string)] = p.(*Point).hits.Load()
	}
	return hits
}
