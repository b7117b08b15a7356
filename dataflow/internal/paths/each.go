package paths

import (
	"context"
	"sync"
	"sync/atomic"
)

// maxConcurrent is the number of files that Each inspects at the same time. On a network or a disk
// each of them takes a while.
const maxConcurrent = 8

// A Result is the result of inspecting one file.
type Result[R any] struct {
	Value R
	Err   error
}

// Each calls inspect for several files at a time, and returns the results in the order of paths.
// When ctx ends, the remaining results are zero.
func Each[R any](
	ctx context.Context, paths []string, inspect func(i int, path string) (R, error),
) []Result[R] {
	all := make([]Result[R], len(paths))
	var next atomic.Int64
	var running sync.WaitGroup
	for range min(maxConcurrent, len(paths)) {
		running.Go(func() {
			for i := int(next.Add(1)) - 1; i < len(paths) && ctx.Err() == nil; i = int(next.Add(1)) - 1 {
				all[i].Value, all[i].Err = inspect(i, paths[i])
			}
		})
	}
	running.Wait()
	return all
}
