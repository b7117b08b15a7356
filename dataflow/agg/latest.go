package agg

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/codec"
)

// Latest is the accumulator of [OfLatest].
type Latest[K comparable, T any] struct {
	Keys    []K       // in the order of their first records
	Records []T       // the last one of each key
	Index   map[K]int // in Keys
}

const ofLatest = " of latest"

// OfLatest returns an aggregate that applies a to the last record of each key. Use it
// for results that replace earlier ones: the revisions of dataflow.AggregateEarly, and
// those of windows that allow lateness. The records of a key must arrive in order.
//
// If the last record has a method IsWithdrawn that returns true, as a withdrawn revision
// does, its key does not count. The accumulator holds a record for each key, and each
// result takes time for all of them.
func OfLatest[T any, K comparable, A, R any](
	key func(T) K, a Aggregate[T, A, R],
) Aggregate[T, Latest[K, T], R] {
	_, err := codec.HashFor[K]()
	if err != nil {
		err = fmt.Errorf("key: %w", err)
	}
	same, _ := codec.EqualFor[K]() // it fails only if HashFor does
	put := func(l Latest[K, T], k K, v T) Latest[K, T] {
		if k != k {
			return l.putNaN(k, v, same)
		}
		if i, ok := l.Index[k]; ok {
			l.Records[i] = v
			return l
		}
		if l.Index == nil {
			l.Index = map[K]int{}
		}
		l.Index[k] = len(l.Keys)
		l.Keys, l.Records = append(l.Keys, k), append(l.Records, v)
		return l
	}
	return withFunction(Aggregate[T, Latest[K, T], R]{
		Add: func(l Latest[K, T], v T) Latest[K, T] { return put(l, key(v), v) },
		Merge: func(l, later Latest[K, T]) Latest[K, T] {
			for i, k := range later.Keys {
				l = put(l, k, later.Records[i])
			}
			return l
		},
		Result: func(l Latest[K, T]) R {
			acc := a.Zero()
			for i, v := range l.Records {
				if w, ok := any(&l.Records[i]).(interface{ IsWithdrawn() bool }); !ok || !w.IsWithdrawn() {
					acc = a.Add(acc, v)
				}
			}
			return a.Result(acc)
		},
		Name: a.Name + ofLatest, mistake: errors.Join(err, a.Validate()),
	}, key)
}

// putNaN stores the record of a key that contains a NaN, which a Go map cannot find.
func (l Latest[K, T]) putNaN(k K, v T, same func(a, b K) bool) Latest[K, T] {
	if i := slices.IndexFunc(l.Keys, func(other K) bool { return same(k, other) }); i >= 0 {
		l.Records[i] = v
	} else {
		l.Keys, l.Records = append(l.Keys, k), append(l.Records, v)
	}
	return l
}

// IsOfLatest reports whether an aggregate with the given name is made with [OfLatest].
// Flows use it to warn about results that would count twice.
func IsOfLatest(name string) bool { return strings.Contains(name, ofLatest) }
