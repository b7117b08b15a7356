package remote

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// connections is the most requests for segments that one host has under way.
const connections = 4

// standInTime is how long the writer does the work of a host that has failed at it.
var standInTime = failpoint.NewThreshold("remote.stand-in-time", time.Minute)

// spreadBytes is the size from which an upload or a download is worth requests of each host.
var spreadBytes = failpoint.NewThreshold[int64]("remote.spread-bytes", 1<<20)

// Hosts connects a [Writer] with the couriers of its job. With the zero value the writer does all work itself.
type Hosts struct {
	Self string // the writer's host
	// Ask sends a request of package message to another host.
	Ask func(ctx context.Context, host string, request any) (any, error)
	// Holder returns the host that has a state directory of a checkpoint, or a replica of it.
	Holder func(ctx context.Context, m *snapshot.Manifest, store string) (string, error)
	Placement
}

// A Placement says where a download puts segments.
type Placement struct {
	Others []string // all hosts but the writer's
	// Place returns the host for each segment of a checkpoint, in the order of [snapshot.Manifest.Refs].
	Place func(*snapshot.Manifest) []string
}

// A crew hands the work of a writer to the hosts, and stands in for hosts that cannot use the bucket. Any goroutine may
// use it.
type crew struct {
	Hosts
	bucket *Bucket
	own    chan struct{} // a semaphore for the writer's connections

	mu     sync.Mutex
	failed map[string]time.Time // by host
}

func newCrew(b *Bucket, h Hosts) *crew {
	return &crew{Hosts: h, bucket: b, own: make(chan struct{}, connections), failed: map[string]time.Time{}}
}

// carry sends a request to the courier of a host, and returns the refs of its answer. It calls standIn instead for the
// writer's own host, and if the courier fails. So only the writer waits for an absent bucket, and names damage.
func (c *crew) carry(
	ctx context.Context, host string, request any, standIn func() ([]snapshot.Ref, error),
) ([]snapshot.Ref, error) {
	failure, before := "", c.bucket.countFailures()
	if host != c.Self && !c.hasFailed(host) {
		answer, err := c.ask(ctx, host, request)
		if err != nil || answer.Failure == "" {
			return answer.Refs, err
		}
		failure = answer.Failure
	}

	c.own <- struct{}{} // its holders end with ctx
	defer func() { <-c.own }()
	refs, err := standIn()
	isHostsFault := failure != "" && err == nil && c.bucket.countFailures() == before
	if isHostsFault && c.noteFailure(host) {
		c.bucket.log.Warn("a host cannot use "+c.bucket.words.Name+", so its state passes through the leader; check "+
			"that host's access to it", "host", host, "url", c.bucket.url, "err", failure)
	}
	return refs, err
}

func (c *crew) hasFailed(host string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.failed[host]) < standInTime.Get()
}

// noteFailure reports whether the failure of a host is new.
func (c *crew) noteFailure(host string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	isNew := time.Since(c.failed[host]) >= standInTime.Get()
	c.failed[host] = time.Now()
	return isNew
}

// ask sends a request to another host, and counts its traffic. It returns zero for an answer of another type.
func (c *crew) ask(ctx context.Context, host string, request any) (message.Carried, error) {
	answer, err := c.Ask(ctx, host, request)
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		return message.Carried{}, fmt.Errorf("host %q: %w", host, err)
	}
	carried, _ := answer.(message.Carried)
	c.bucket.update(func() {
		sum, t := &c.bucket.status, carried.Traffic
		sum.Requests, sum.Failed = sum.Requests+t.Requests, sum.Failed+t.Failed
		sum.Uploaded, sum.Downloaded = sum.Uploaded+t.Uploaded, sum.Downloaded+t.Downloaded
	})
	return carried, nil
}

// tellOthers sends a request to all other hosts.
func (c *crew) tellOthers(ctx context.Context, request any) error {
	work := map[string][]any{}
	for _, host := range c.Others {
		work[host] = []any{request}
	}
	return inParallel(ctx, work, 1, func(ctx context.Context, host string, request any) error {
		_, err := c.ask(ctx, host, request)
		return err
	})
}

// inParallel does the work of all hosts, up to n items of each at a time. The first error ends the context of the other
// calls, and is returned when these have.
func inParallel[T any](
	ctx context.Context, work map[string][]T, n int, do func(ctx context.Context, host string, item T) error,
) (first error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var workers sync.WaitGroup
	var failing sync.Once
	for host, items := range work {
		var taken atomic.Int64
		for range min(n, len(items)) {
			workers.Go(func() {
				for i := taken.Add(1); i <= int64(len(items)); i = taken.Add(1) {
					if err := do(ctx, host, items[i-1]); err != nil {
						failing.Do(func() { first = err })
						cancel()
						return
					}
				}
			})
		}
	}
	workers.Wait()
	return first
}
