// Package lossy has a destination in memory that keeps a ledger and loses commits, as a database does in a failover.
package lossy

import (
	"context"
	"encoding/binary"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
)

// A Target appends numbers. Its zero value is empty, and any goroutine may use it.
type Target struct {
	mu      sync.Mutex
	commits []commit
	site    operator.Site
}

type commit struct {
	checkpoint uint64
	at         time.Time
	rows       []int64
}

// Sink returns the sink of the target.
func (t *Target) Sink() dataflow.Sink[int64] {
	return outbox.Sink(destination{t}, func(dst []byte, n *int64) ([]byte, error) {
		return binary.AppendVarint(dst, *n), nil
	})
}

// Rows returns the numbers in ascending order.
func (t *Target) Rows() (all []int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range t.commits {
		all = append(all, c.rows...)
	}
	slices.Sort(all)
	return all
}

// Lose takes back the commits after a time, and returns their number.
func (t *Target) Lose(after time.Time) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	before := len(t.commits)
	t.commits = slices.DeleteFunc(t.commits, func(c commit) bool { return c.at.After(after) })
	return before - len(t.commits)
}

// committed returns the checkpoint in the ledger. The caller holds mu.
func (t *Target) committed() uint64 {
	if len(t.commits) == 0 {
		return 0
	}
	return t.commits[len(t.commits)-1].checkpoint
}

// A destination also claims to be a Store, so that the outbox leaves the record of sent output to the ledger.
type destination struct{ *Target }

func (destination) CommitCost() operator.CommitCost           { return operator.Cheap }
func (destination) NeedsPast() bool                           { return true }
func (destination) Put(context.Context, string, []byte) error { panic("lossy: a commit is too large") }
func (destination) Get(context.Context, string) ([]byte, error) {
	panic("lossy: a commit is too large")
}
func (destination) Delete(context.Context, string, string) error { return nil }

func (d destination) Start(_ context.Context, site operator.Site) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.site = site
	return nil
}

func (d destination) Check(_ context.Context, t operator.Trial) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch has := d.committed(); {
	case has < t.Previous && !t.Consent.Gaps:
		return operator.Permanent(&operator.LostOutput{Committed: has, Reason: "the target has lost output"})
	case has > t.Restored && (t.IsOwner || t.GoesBack) && !t.Consent.Repeats:
		return operator.Permanent(fmt.Errorf("the target has checkpoint %d already", has))
	}
	return nil
}

func (d destination) Send(ctx context.Context, checkpoint uint64, batches []outbox.Batch) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	b, has, c := batches[0], d.committed(), commit{checkpoint: checkpoint, at: time.Now()}
	switch isBehind := has < b.Previous; {
	case isBehind && (checkpoint != d.site.Restored || !d.site.Consent.Gaps):
		return &operator.LostOutput{Committed: has, Reason: "the target has lost output"}
	case has >= checkpoint, !isBehind && len(b.Pieces) == 0:
		return nil
	}
	for _, p := range b.Pieces {
		records, err := p.Load(ctx)
		if err != nil {
			return err
		}
		for _, record := range records.All() {
			n, _ := binary.Varint(record)
			c.rows = append(c.rows, n)
		}
	}
	d.commits = append(d.commits, c)
	return nil
}

// The purposes of remedies.
const (
	Rewrite = "to write that output again"
	Accept  = "to accept that"
	Skip    = "to go on without that output"
)

// Remedy returns the flags that an error offers for a purpose.
func Remedy(t testing.TB, err error, purpose string) (from uint64, c operator.Consent) {
	t.Helper()
	offer := regexp.MustCompile(purpose + `[^;]*, start with -from (\d+)((?: -allow-\w+)*)`)
	match := offer.FindStringSubmatch(fmt.Sprint(err))
	if match == nil {
		t.Fatalf("got the error %v, want a remedy %s", err, purpose)
	}
	from, _ = strconv.ParseUint(match[1], 10, 64) // it has only digits
	c.Repeats, c.Gaps = strings.Contains(match[2], "-allow-repeats"), strings.Contains(match[2], "-allow-gaps")
	return from, c
}
