// Package lease elects one of the processes that share a store for checkpoints.
//
// The holder rewrites one record each second. Another process takes the lease when the record is released, or when it
// has seen no change for three seconds by its own clock. So no two clocks are compared, and no session must last.
//
// The lease only keeps processes from getting in each other's way. Two may believe that they hold it: one was paused,
// or the store cannot compare and swap. Safety rests on the fence of package actors/snapshot/remote. For the same
// reason a holder that cannot reach the store keeps the lease until it learns of a successor.
//
// The package belongs to the engine: programs do not import it.
package lease

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow/blob"
)

const (
	// RenewPeriod is the time between two calls of [Lease.Renew].
	RenewPeriod = time.Second
	// Duration is the time without a renewal after which the lease expires.
	Duration = 3 * time.Second

	// Times between two calls of [Lease.Poll]. Object stores charge for each request.
	rowPollPeriod, objectPollPeriod = 200 * time.Millisecond, 500 * time.Millisecond
	// settleTime is how long the write of a rival may take, in a store that cannot compare and swap.
	settleTime = 200 * time.Millisecond
	// requestTimeout leaves time to give up on one host of a database, and to connect to the next.
	requestTimeout = 15 * time.Second
)

// ErrLost reports that another process has taken the lease.
var ErrLost = errors.New("another replica has taken the lease")

// A Record is the value of a lease. It is stored as JSON.
type Record struct {
	Holder string          `json:"holder,omitempty"` // names the process for people
	ID     string          `json:"id,omitempty"`     // of the holder; "" if it has released the lease
	Serial uint64          `json:"serial"`           // rises with each write
	Note   json.RawMessage `json:"note,omitempty"`   // of the holder, or the one before, for the other processes
}

// A Lease is the part of one process in the election. One goroutine at a time may use it.
type Lease struct {
	store    blob.Leaser
	isAtomic bool
	name, id string

	value  string // as of the latest read
	record Record
	expiry expiry
}

// New returns the lease in a store, for a process with a name that need not be unique.
func New(store blob.Store, name string) *Lease {
	l := &Lease{name: name, id: rand.Text()}
	if l.store, l.isAtomic = store.(blob.Leaser); !l.isAtomic {
		l.store = object{store}
	}
	return l
}

// PollPeriod returns the time between two calls of Poll.
func (l *Lease) PollPeriod() time.Duration {
	if l.isAtomic {
		return rowPollPeriod
	}
	return objectPollPeriod
}

// Poll reads the lease, and reports whether this process may take it.
func (l *Lease) Poll(ctx context.Context) (r Record, isFree bool, err error) {
	if err := l.read(ctx); err != nil {
		l.expiry.interrupt()
		return r, false, err
	}
	isFree = l.expiry.observe(time.Now(), l.value, l.record.ID != "")
	return l.record, isFree || l.record.ID == l.id, nil // the answer to Take may have been lost
}

// Take takes a lease that Poll has just found free. It returns [ErrLost] if another process was faster.
func (l *Lease) Take(ctx context.Context, note json.RawMessage) error {
	err := l.write(ctx, Record{Holder: l.name, ID: l.id, Note: note})
	if err != nil || l.isAtomic {
		return err
	}
	env.Wait(ctx, settleTime)
	return l.verify(ctx)
}

// Renew extends the lease, or returns [ErrLost].
func (l *Lease) Renew(ctx context.Context, note json.RawMessage) error {
	return l.replace(ctx, Record{Holder: l.name, ID: l.id, Note: note})
}

// Release lets another process take the lease at once, or returns [ErrLost].
func (l *Lease) Release(ctx context.Context, note json.RawMessage) error {
	return l.replace(ctx, Record{Note: note})
}

// LiveHolder waits until the lease is renewed or free, and returns the name of its holder, or "".
func (l *Lease) LiveHolder(ctx context.Context) (string, error) {
	first, isFree, err := l.Poll(ctx)
	for r := first; !isFree && err == nil; r, isFree, err = l.Poll(ctx) {
		if r.Serial != first.Serial {
			return r.Holder, nil
		}
		env.Wait(ctx, l.PollPeriod())
	}
	return "", err
}

// Clear empties a lease that has been found free. It returns [ErrLost] if that has been taken since.
func (l *Lease) Clear(ctx context.Context) error {
	if l.value == "" {
		return nil
	}
	return l.swap(ctx, "")
}

func (l *Lease) replace(ctx context.Context, r Record) error {
	for {
		if err := l.verify(ctx); err != nil {
			return err
		}
		if err := l.write(ctx, r); !errors.Is(err, ErrLost) { // an earlier write of this process may have come late
			return err
		}
	}
}

// verify returns [ErrLost] if another process has written the lease. The store may have lost it in a crash.
func (l *Lease) verify(ctx context.Context) error {
	err := l.read(ctx)
	if err == nil && l.value != "" && l.record.ID != l.id {
		return ErrLost
	}
	return err
}

func (l *Lease) read(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	value, err := l.store.ReadLease(ctx)
	if err != nil {
		return fmt.Errorf("read the lease: %w", err)
	}
	l.value, l.record = value, Record{}
	if value != "" && json.Unmarshal([]byte(value), &l.record) != nil {
		l.record = Record{Holder: "unknown", ID: "unknown"} // it expires like any other
	}
	return nil
}

func (l *Lease) write(ctx context.Context, r Record) error {
	r.Serial = l.record.Serial + 1
	value, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return l.swap(ctx, string(value))
}

func (l *Lease) swap(ctx context.Context, value string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	switch swapped, err := l.store.SwapLease(ctx, l.value, value); {
	case err != nil:
		return fmt.Errorf("write the lease: %w", err)
	case !swapped:
		return ErrLost
	}
	return nil
}
