package dataflow

import (
	"errors"
	"fmt"
	"time"
)

// Refresh returns a table for [Lookup] that is loaded again while the flow runs, each
// time the given duration after the last load has ended. The subtasks of a host share one
// map, and go on with it while the next one is loaded.
//
// An error of the first load fails the flow. After a later one the old table stays, the
// log has a warning, and the step's counter "reloads failed" rises. Results depend on the
// clock, and checkpoints do not have the table.
func Refresh[K comparable, V any](side Side[K, V], every time.Duration) Side[K, V] {
	return refreshedSide[K, V]{side, every}
}

type refreshedSide[K comparable, V any] struct {
	Side[K, V]
	every time.Duration
}

func (r refreshedSide[K, V]) refreshEvery() time.Duration { return r.every }

func (r refreshedSide[K, V]) In(g *Graph) Side[K, V] {
	if in, ok := r.Side.(interface{ In(*Graph) Side[K, V] }); ok && !isNil(in) {
		r.Side = in.In(g)
	}
	return r
}

func (r refreshedSide[K, V]) Validate() error { return checkRefresh(r.Side, r.every) }

// A refreshed is a [Side] that Refresh has returned.
type refreshed interface{ refreshEvery() time.Duration }

func checkRefresh(side any, every time.Duration) error {
	switch side.(type) {
	case refreshed:
		return errors.New("it is refreshed twice; remove one Refresh")
	case interface{ shared() *sharedTable }:
		return errors.New("a shared table follows its updates by itself; remove Refresh")
	}
	if isNil(side) {
		return errors.New("the table to refresh is nil")
	}
	if every <= 0 {
		return fmt.Errorf("refresh every %v: want more than 0", every)
	}
	if v, ok := side.(interface{ Validate() error }); ok {
		return v.Validate()
	}
	return nil
}
