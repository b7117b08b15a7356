//go:build !invariants

package invariants

// Enabled reports whether the build has the tag "invariants".
const Enabled = false

// A Value holds a V if [Enabled] is true, and has no size otherwise. It should not be the last field of a struct, where
// it would be padded.
type Value[V any] struct{}

// Get returns the value, or the zero V without the tag.
func (v *Value[V]) Get() (zero V) { return zero }

// Set sets the value. Without the tag it does nothing.
func (v *Value[V]) Set(to V) {}

// Ptr returns the address of the value, or nil without the tag.
func (v *Value[V]) Ptr() *V { return nil }
