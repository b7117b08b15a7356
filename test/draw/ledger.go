package draw

import (
	"context"
	"fmt"
	"strconv"
	"sync"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// mayAcknowledge has the ways in which a source hears of durable checkpoints: not at all, through its readers, through
// readers that ask for checkpoints, or as a whole.
var mayAcknowledge = []string{"", "", "Acknowledge", "Acknowledge", "Acknowledge Urgent", "Committed", "Committed"}

// A ledger has the acknowledgements of an input. Like a broker, it discards what has been acknowledged, so a flow that
// acknowledges too early cannot resume. Any goroutine may use it.
type ledger struct {
	mu      sync.Mutex
	offsets map[int]int     // acknowledged, by split
	readers map[int]*reader // the latest of each split, while it is open

	// observe, if not nil, is called when an acknowledged offset has risen.
	observe func(split, offset int)
}

func newLedger() *ledger { return &ledger{offsets: map[int]int{}, readers: map[int]*reader{}} }

// open admits a reader, unless its records have been discarded.
func (l *ledger) open(r *reader) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n := l.offsets[r.split]; r.first < n {
		return operator.Permanent(fmt.Errorf("the split is read from offset %d, but was acknowledged up to %d",
			r.first, n))
	}
	l.readers[r.split] = r
	return nil
}

// resume admits the reader of a queue whose flow has some records. The new ledger of a fork catches up to a window
// behind them.
func (l *ledger) resume(records, window int) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n := l.offsets[0]; records < n {
		return operator.Permanent(fmt.Errorf("the flow has %d records of the queue, but has acknowledged %d",
			records, n))
	}
	l.offsets[0] = max(l.offsets[0], records-window)
	return nil
}

func (l *ledger) acknowledged(split int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.offsets[split]
}

func (l *ledger) close(r *reader) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.readers[r.split] == r {
		delete(l.readers, r.split)
	}
}

func (l *ledger) acknowledge(split, offset int) {
	l.mu.Lock()
	hasRisen := offset > l.offsets[split]
	if hasRisen {
		l.offsets[split] = offset
	}
	l.mu.Unlock()
	if hasRisen && l.observe != nil {
		l.observe(split, offset)
	}
}

// rewind brings the discarded records back, for a flow that returns to a savepoint.
func (l *ledger) rewind() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.offsets)
}

// checkAcknowledged checks that a calm flow, which has read all of the input, has acknowledged it. It returns the
// number of acknowledged records. A reader's acknowledgement is lost with its attempt, so after a failure only the open
// readers that have read something are owed one.
func (in *input) checkAcknowledged(hasFailed bool) (records int, err error) {
	l := in.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, s := range in.splits {
		r, got, want := l.readers[i], l.offsets[i], len(s.records)
		isOwed := in.Has("Committed") || in.Has("Queue") ||
			in.Has("Acknowledge") && (!hasFailed || r != nil && r.first < want)
		if isOwed && got != want {
			return 0, fmt.Errorf("split %d of %s is acknowledged up to offset %d, want %d", i, in.Name, got, want)
		}
		records += got
	}
	return records, nil
}

// position returns the number of a split, and how many of its records lie before an offset.
func (in *input) position(id string, offset []byte, isDone bool) (split, records int) {
	split, _ = strconv.Atoi(id) // the only split of a queue has no number
	records, _ = cutOffset(offset)
	if isDone {
		records = len(in.splits[split].records)
	}
	return split, records
}

// A committingSource is a source with the word Committed.
type committingSource struct{ source }

func (s committingSource) Committed(_ context.Context, _ uint64, positions []operator.Committed) error {
	for _, p := range positions {
		s.ledger.acknowledge(s.position(p.Split.ID, p.Offset, p.Done))
	}
	return nil
}

// An acknowledgingReader reads a source with the word Acknowledge.
type acknowledgingReader struct{ *reader }

func (r acknowledgingReader) Acknowledge(_ context.Context, offset []byte) error {
	n, err := strconv.Atoi(string(offset))
	r.ledger.acknowledge(r.split, n)
	return err
}

// Urgent asks for a checkpoint behind some of the batches that have records.
func (r acknowledgingReader) Urgent() bool { return r.Has("Urgent") && r.hasRead && r.next%4 == 0 }
