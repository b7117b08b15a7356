package kafka

import (
	"context"
	"errors"
	"sync"
)

// CatchesUp returns true: a topic can be preloaded.
func (r *reading) CatchesUp() bool { return true }

// firstEnds has the ends that topics had when a reader of the consumer first asked for them. One
// request serves all partitions of a topic.
type firstEnds struct {
	mu     sync.Mutex
	topics map[string]offsets
}

// firstEnd returns the offset up to which a partition must be read before it has caught up.
func (c *consumer) firstEnd(ctx context.Context, p partition) (int64, error) {
	e := &c.firstEnds
	e.mu.Lock()
	defer e.mu.Unlock()
	if ends, ok := e.topics[p.Topic]; ok {
		return ends[p.key()], nil // a partition that is missing was added later, and nothing waits for it
	}

	ctx, cancel := context.WithTimeout(ctx, failoverTime)
	defer cancel()
	var ends offsets
	err := repeat(ctx, isPassing, func() (err error) {
		ends, err = c.endOffsets(ctx, c.admin, []string{p.Topic})
		return err
	})
	if err != nil {
		return 0, clusterError("list the ends of topic "+p.Topic, c.cluster, err)
	}
	if e.topics == nil {
		e.topics = map[string]offsets{}
	}
	e.topics[p.Topic] = ends
	return ends[p.key()], nil
}

// errCaughtUp says that there are no more records before the offset that a preload waits for.
var errCaughtUp = errors.New("the partition has caught up")

// A loader is the part of an intake that concerns a preload.
type loader interface {
	Loading() bool
	CatchUp()
}

// catchUp reports whether the reader has just caught up, and then tells the intake. Until then, the
// feed stops to wait at that point.
func (f *feed) catchUp(ctx context.Context, in loader) (bool, error) {
	f.firstEnd = 0
	if !in.Loading() {
		return false, nil
	}
	end, err := f.consumer.firstEnd(ctx, f.partition)
	if err != nil {
		return false, hideEOF(f.consumer.outage.markLogin(err))
	}
	if f.reached() < end {
		f.firstEnd = end
		return false, nil
	}
	in.CatchUp()
	return true, nil
}
