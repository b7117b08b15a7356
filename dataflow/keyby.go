package dataflow

import (
	"errors"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Keyed is a stream whose records have keys. All records of a key go to the same subtask,
// so the steps that follow can keep state for each key.
type Keyed[K comparable, T any] struct {
	port
	pool *operator.KeyedPool[K, T]
	hash func(K) uint64
}

// KeyBy gives every record v the key f(v). K may consist of booleans, numbers, strings,
// arrays and structs. Pointers, interfaces and time.Time are refused; == compares more of a
// time.Time than the instant.
//
// Two keys are the same if they are ==, with two exceptions: all NaN are the same, and
// keys that encode themselves are the same if their encodings are. All verbs compare
// keys in this way, before and after a restart. In the keys that the next steps see, -0
// has become 0.
func KeyBy[K comparable, T any](
	s Stream[T], name string, f func(T) K, opts ...Option,
) Keyed[K, T] {
	s.g.Need(name, "function", f)
	hash, err := codec.HashFor[K]()
	s.g.failIf(name, about("key", err))
	pool := operator.NewKeyedPool[K, T]()
	at := s.g.add(&plan.Step{
		Name: name, Verb: plan.KeyBy, Kind: "key by", Outputs: []operator.Shape{pool},
		New: func() operator.Operator { return operator.KeyBy(pool, f, hash) },
	}, []port{s.port}, opts)
	return Keyed[K, T]{port{g: s.g, step: at, partitioning: plan.Hash}, pool, hash}
}

// KeepKey gives the records behind a keyed step their keys again. Like [KeyBy], it takes
// the key of a record v from f(v), but it does not send the records to other subtasks:
//
//	totals := dataflow.Rolling(byShop, "total", agg.Sum(price))
//	shops := dataflow.KeepKey(totals, "shop", func(e dataflow.Entry[string, int]) string { return e.Key })
//	best := dataflow.Improving(shops, "best", ...) // runs in the tasks of "total"
//
// Each record must still have the key under which the keyed step emitted it. Between the
// two there may be steps such as [Map], [Filter] and [FlatMap]. A record whose key belongs
// to another subtask fails the flow with an error that shows the record. Tests with package
// dataflowtest check the key of each record.
//
// The next step runs in the same tasks if it has one input and the same parallelism.
// Otherwise the records are sent to the subtasks of their keys, as behind KeyBy. The results
// are the same.
func KeepKey[K comparable, T any](
	s Stream[T], name string, f func(T) K, opts ...Option,
) Keyed[K, T] {
	s.g.Need(name, "function", f)
	hash, err := codec.HashFor[K]()
	err = about("key", err)
	if s.g != nil && !followsKeys(s.port) {
		err = errors.Join(err, errors.New("there is no keyed step before it whose subtasks the records are still in; "+
			"use KeyBy"))
	}
	s.g.failIf(name, err)

	pool := operator.NewKeyedPool[K, T]()
	at := s.g.add(&plan.Step{
		Name: name, Verb: plan.KeepKey, Kind: "keep key", Outputs: []operator.Shape{pool},
		Parallelism: parallelismOf(s.port),
		New:         func() operator.Operator { return operator.KeepKey(pool, f, hash) },
	}, []port{s.port}, opts)
	return Keyed[K, T]{port{g: s.g, step: at, partitioning: plan.Kept}, pool, hash}
}

// followsKeys reports whether the records of the port are still in the subtasks of a keyed step: it
// goes back through the plan until it finds one, and stops where records change subtasks.
func followsKeys(p port) bool {
	partitioning := p.partitioning
	for s := p.g.plan.Steps[p.step]; partitioning == plan.Forward; s = p.g.plan.Steps[s.Inputs[0].From] {
		if len(s.Inputs) == 0 {
			return false
		}
		partitioning = s.Inputs[0].Partitioning
		if partitioning == plan.Hash || partitioning == plan.Kept {
			return true
		}
		if len(s.Inputs) > 1 {
			return false
		}
	}
	return false
}
