// Package spill lets keyed state use a disk when its memory is used up. Package actors/memory decides when that is.
//
// A [File] is the [state.Disk] of one attempt on one host. It is scratch: it has no name, is never synced, and ends
// with the attempt. Checkpoints do not refer to it.
//
//	file, err := spill.Create(spill.Config{Dir: "state", Limit: 10 << 30, Now: clock.Mono})
//	b := state.NewBackend(state.Config{Step: "count", Disk: file, Limit: limit})
package spill
