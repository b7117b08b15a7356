package failpoint

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
)

// A Threshold is a size, count or age at which the engine takes another path. It is a constant for users. Simulators
// lower it, so that small and short runs reach the code behind it; package test/kit/threshold has their values.
type Threshold[T ~int | ~int64] struct{ value atomic.Int64 }

var thresholds sync.Map // of *atomic.Int64, by name

// NewThreshold returns the threshold of a name, which has the form "package.subject". It panics if the name is taken.
func NewThreshold[T ~int | ~int64](name string, value T) *Threshold[T] {
	t := new(Threshold[T])
	t.value.Store(int64(value))
	if _, taken := thresholds.LoadOrStore(name, &t.value); taken {
		panic("failpoint: two thresholds are named " + name)
	}
	return t
}

// Get returns the value of t.
func (t *Threshold[T]) Get() T { return T(t.value.Load()) }

// Set changes t for the whole process, until restore is called. No job or node may be running.
func (t *Threshold[T]) Set(value T) (restore func()) { return swap(&t.value, int64(value)) }

// SetThreshold is [Threshold.Set] for the threshold of a name.
func SetThreshold(name string, value int64) (restore func(), err error) {
	t, ok := thresholds.Load(name)
	if !ok {
		return nil, fmt.Errorf("the program has no threshold %q", name)
	}
	return swap(t.(*atomic.Int64), value), nil
}

func swap(v *atomic.Int64, value int64) (restore func()) {
	old := v.Swap(value)
	return func() { v.Store(old) }
}

// Thresholds returns the names of the program's thresholds, sorted.
func Thresholds() (names []string) {
	for name := range thresholds.Range {
		names = append(names, name.(string))
	}
	slices.Sort(names)
	return names
}
