//go:build system

package bucket

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
)

// The connectors in this file do not go back with the database. They refuse only by [operator.Site.Rewound], and fail
// the test if a start that was not told so lacks something that they know of.

// requireConsent refuses a start that goes back without a consent.
func requireConsent(s operator.Site, need operator.Consent) error {
	if s.Rewound() == 0 {
		return nil
	}
	return s.Consent.Require(need, s.Restored, "the flow goes back", "")
}

// An input is the source of a process. It refuses in its check, which precedes the claim of the store.
type input struct {
	*queue
	x *site
}

func (in *input) Check(_ context.Context, t operator.Trial) error {
	return requireConsent(t.Site(), operator.Consent{Gaps: in.discards()})
}

// discards is false in the runs that spill, so that it is the sink there that refuses.
func (in *input) discards() bool { return !in.x.isShared && !in.x.spills }

func (in *input) Start(_ context.Context, s operator.Site) error {
	x := in.x
	x.mu.Lock()
	defer x.mu.Unlock()
	if slices.Contains(x.generations, s.Generation) {
		x.t.Errorf("generation %d is used again", s.Generation)
	}
	x.generations = append(x.generations, s.Generation)
	if s.Consent.Gaps { // so that the oracle holds
		in.discarded.Store(0)
	}
	return nil
}

func (in *input) Open(ctx context.Context, s operator.Split, offset []byte) (dataflow.Reader[int64], error) {
	if !in.discards() {
		next, _ := strconv.ParseInt(string(offset), 10, 64) // 0 without an offset
		return &queueReader{in.queue, next}, nil
	}
	return in.queue.Open(ctx, s, offset)
}

// An outside is a destination that knows repeated pieces by their IDs. It refuses at its start, after the claim.
type outside struct {
	t *testing.T

	mu     sync.Mutex
	counts []count
	pieces map[uint64]string // the first one of each checkpoint
}

func (o *outside) sink() dataflow.Sink[row] {
	return outbox.Sink(o, func(dst []byte, r *row) ([]byte, error) {
		text, err := json.Marshal(r.Count)
		return append(append(dst, text...), r.Pad...), err
	})
}

func (o *outside) CommitCost() operator.CommitCost { return operator.Cheap }

func (o *outside) Start(_ context.Context, s operator.Site) error {
	return requireConsent(s, operator.Consent{Repeats: true})
}

func (o *outside) Send(ctx context.Context, checkpoint uint64, batches []outbox.Batch) error {
	pieces := batches[0].Pieces
	if len(pieces) == 0 {
		return nil
	}
	o.mu.Lock()
	first, isUsed := o.pieces[checkpoint]
	o.mu.Unlock()
	if first == pieces[0].ID {
		return nil
	} else if isUsed {
		return operator.Permanent(fmt.Errorf("the number %d is used again", checkpoint))
	}

	var counts []count
	for _, p := range pieces {
		records, err := p.Load(ctx)
		if err != nil {
			return err
		}
		for _, record := range records.All() {
			var c count
			if err := json.NewDecoder(bytes.NewReader(record)).Decode(&c); err != nil {
				return err
			}
			counts = append(counts, c)
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.pieces[checkpoint] != pieces[0].ID { // another process may have sent them meanwhile
		o.counts, o.pieces[checkpoint] = append(o.counts, counts...), pieces[0].ID
	}
	return nil
}

// A cramped is a sink with the least memory that an outbox takes.
type cramped struct{ dataflow.Sink[row] }

func (s cramped) Unwrap() any                   { return s.Sink }
func (cramped) Buffers(int) (least, most int64) { return 1 << 20, 1 << 20 }
