package http

import (
	"context"
	"fmt"
	"hash/maphash"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/trouble"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A request is a webhook that waits for its answer.
type request struct {
	id       string
	idSuffix string // see division
	received time.Time
	header   map[string]string
	records  any // a slice
	count    int // its length
	next     int // index of the first record that the flow has not taken
	answer   Answer
	bytes    int64         // its part of reader.pending
	isSafe   chan bool     // gets one element
	sent     chan struct{} // closed when the answer has left
}

// A division is a place within the records of a request. A checkpoint waits for the end of a request, unless the state
// has outgrown its memory. It then has the ID and the first records of a request that was not accepted. So the reader
// that resumes from it passes the rest of the repetition, under an ID with a suffix that the flow does not know.
type division struct {
	id   string // empty if there is no division
	next int
}

// A reader passes requests to the flow, and answers them.
//
// Invariant: a request is accepted only if a durable checkpoint has an offset of this reader behind it. An offset is
// the number of requests that the reader has taken, and any division. No other reader needs the number, since none can
// read them again.
type reader struct {
	source   source
	route    *route
	hasEnded func() bool // no more requests will be taken
	arrived  chan struct{}
	decoding chan struct{} // has an element for each body that is being decompressed or decoded
	pending  atomic.Int64  // bytes of the requests that are being received, queued or taken
	troubles trouble.Set
	refusals refusals
	logged   sync.Map // for each topic, such as a status, the minute of its last line in the log

	// Only the goroutine of Read uses these.
	notBefore time.Time // of the next batch
	isUrgent  bool
	isWithin  bool     // the flow has taken a part of the first queued request
	divided   division // of an earlier reader, until its request has come again

	mu       sync.Mutex
	queued   []*request
	taken    []*request // and not answered
	answered int64
	recent   recentIDs
	latest   time.Time // no later request was received before it
	reached  time.Time // no request that is yet to be taken was
	isClosed bool
	hasLeft  bool // the split has moved or been drained
}

var _ interface {
	operator.Acknowledger
	operator.Advancer
	operator.Continuer
	operator.Urger
} = (*reader)(nil)

// now returns a time that does not go back with the clock. The caller holds the lock.
func (r *reader) now() time.Time {
	if now := time.Now().UTC(); now.After(r.latest) {
		r.latest = now
	}
	return r.latest
}

func (r *reader) enqueue(q *request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.isClosed {
		r.answer([]*request{q}, false)
		return
	}
	q.received = r.now()
	r.latest = r.latest.Add(1) // the deduper tells requests apart by this time
	r.queued = append(r.queued, q)
	select {
	case r.arrived <- struct{}{}:
	default:
	}
}

func (r *reader) answer(requests []*request, isSafe bool) {
	for _, q := range requests {
		r.pending.Add(-q.bytes)
		q.isSafe <- isSafe
	}
}

// read waits for requests, and passes them to add until the batch is full.
func (r *reader) read(ctx context.Context, isFull func() bool, add func(*request)) error {
	select {
	case <-time.After(time.Until(r.notBefore)):
	case <-ctx.Done():
	}
	var tick <-chan time.Time
	if r.source.advances {
		tick = time.After(time.Second)
	}
	for isDue := false; ctx.Err() == nil; {
		if r.isUrgent = r.take(isFull, add); r.isUrgent || isDue {
			return nil
		}
		select {
		case <-r.arrived:
		case <-tick:
			isDue = true
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// take reports whether it has passed on any part of a request. A batch that begins within a request ends with it.
func (r *reader) take(isFull func() bool, add func(*request)) (hasTaken bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := 0
	for wasWithin := r.isWithin; n < len(r.queued) && !isFull() && !(wasWithin && n > 0); {
		q := r.queued[n]
		if d := r.divided; d.id != "" && d.id == q.id {
			q.next, q.idSuffix, r.divided = d.next, "+"+strconv.Itoa(d.next), division{}
		}
		if q.next < q.count {
			add(q)
			q.next++
		}
		if hasTaken, r.isWithin = true, q.next < q.count; !r.isWithin {
			n++
		}
	}
	r.taken, r.queued = append(r.taken, r.queued[:n]...), slices.Delete(r.queued, 0, n)
	if len(r.queued) == 0 {
		r.reached = r.now()
		if n > 0 {
			r.notBefore = time.Now().Add(r.source.gather())
		}
	}
	return hasTaken
}

func (r *reader) Urgent() bool { return r.isUrgent }

// Continues lets checkpoints wait for the rest of a request. That is in memory, so the limit is only nominal.
func (r *reader) Continues() time.Duration {
	if r.isWithin {
		return 24 * time.Hour
	}
	return 0
}

func (r *reader) Reached() operator.Timestamp {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.source.advances || r.reached.IsZero() {
		return operator.MinTimestamp
	}
	return operator.TimestampOf(r.reached)
}

func (r *reader) Offset() []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	offset, d := strconv.AppendInt(nil, r.answered+int64(len(r.taken)), 10), r.divided
	if r.isWithin && len(r.queued) > 0 && r.queued[0].id != "" && r.source.Remember >= 0 {
		d = division{r.queued[0].id, r.queued[0].next}
	}
	if d.id != "" {
		offset = fmt.Appendf(offset, " %d %q", d.next, d.id)
	}
	return offset
}

func parseOffset(offset []byte) (requests int64, d division, err error) {
	if n, err := fmt.Sscanf(string(offset), "%d %d %q", &requests, &d.next, &d.id); n == 0 {
		return 0, d, err
	}
	return requests, d, nil
}

// Acknowledge waits a moment for the answers to leave, because the process may end after this checkpoint.
func (r *reader) Acknowledge(_ context.Context, offset []byte) error {
	safe, _, err := parseOffset(offset)
	if err != nil {
		return err
	}
	r.mu.Lock()
	n := int(max(0, safe-r.answered))
	accepted := slices.Clone(r.taken[:n])
	r.taken, r.answered, r.hasLeft = slices.Delete(r.taken, 0, n), r.answered+int64(n), r.hasEnded()
	r.mu.Unlock()

	r.answer(accepted, true)
	limit := time.After(time.Second)
	for _, q := range accepted {
		select {
		case <-q.sent:
		case <-limit:
			return nil
		}
	}
	return nil
}

// Close turns the other requests away. The address stays open for the next attempt, unless the split has left.
func (r *reader) Close() error {
	defer r.troubles.EndAll()
	r.route.detach(r)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.answer(slices.Concat(r.taken, r.queued), false)
	r.taken, r.queued, r.isClosed = nil, nil, true
	switch {
	case r.hasLeft:
		r.route.release(0)
	case r.source.site.Host != "":
		r.route.release(clusterLinger)
	default:
		r.route.release(linger)
	}
	return nil
}

// recentIDs notices an ID that comes again with another body. The step that drops known IDs cannot tell the sender, so
// the reader keeps hashes of the latest requests, in memory. The zero value is empty.
type recentIDs struct{ newer, older map[uint64]firstUse }

type firstUse struct {
	body uint64
	at   int64 // in nanoseconds since 1970
}

// recentIDs has at least the latest minRecent IDs, in at most recentBytes.
const (
	minRecent   = 10_000
	recentBytes = 1 << 20
)

var seed = maphash.MakeSeed()

// isReused notes a request, and reports whether its ID has come with another body within the time to remember.
func (r *recentIDs) isReused(id string, body uint64, now time.Time, remember time.Duration) bool {
	key := maphash.String(seed, id)
	first, ok := r.newer[key]
	if !ok {
		first, ok = r.older[key]
	}
	if ok && now.Sub(time.Unix(0, first.at)) < remember {
		return first.body != body
	}
	if r.newer == nil || len(r.newer) >= minRecent {
		r.newer, r.older = map[uint64]firstUse{}, r.newer
	}
	r.newer[key] = firstUse{body, now.UnixNano()}
	return false
}
