// Package raw handles values whose type is known only at run time.
//
// The compiler builds generic code anew for each combination of type arguments, in the package that uses it, after
// each edit. So the engine keeps generic only a thin shell around the functions of a flow. The shell passes values by
// pointer to code that is compiled once, which copies and stores them with this package.
//
//   - A [Type] copies, clears and allocates values.
//   - A [Slice] is a slice of such values. [SliceOf] and [Typed] convert from and to a Go slice.
//   - A [Box] holds one value, without an allocation if the value is small.
//
// Invariant: each pointer points at a value of the Type. The shell guarantees it, because it makes the Type and the
// pointers from the same type parameter. Only a build with invariants looks; see [Type.Check].
//
// # The garbage collector
//
// A pointer must be written with a write barrier, or the GC may free its target. So [Type.Copy] and [Type.Zero]
// first assign each pointer of a value as a pointer, and only then copy or clear all its bytes, which changes no
// pointer any more. Memory for values always comes from package reflect, so that the GC knows its layout.
package raw
