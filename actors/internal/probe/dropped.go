package probe

import (
	"strings"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/message"
)

// KeptDrops is the number of dropped records that are kept for each step and kind. As many are taken in a second.
const KeptDrops = 20

// maxReason limits the bytes of the reason and of the origin of a dropped record.
const maxReason = 1 << 10

// Drops has the latest dropped records of an attempt on a host. Any goroutine may call its methods.
type Drops struct {
	clock env.Clock
	mu    sync.Mutex
	bins  map[binKey]*Bin
}

type binKey struct {
	step string
	kind message.DropKind
}

// A Bin has the dropped records of one step and kind.
type Bin struct {
	binKey
	all     *Drops
	rate    Allowance
	records []message.Dropped // guarded by Drops.mu
}

// NewDrops returns empty Drops.
func NewDrops() *Drops { return &Drops{clock: env.NewClock(), bins: map[binKey]*Bin{}} }

// Bin returns the bin of a step and kind.
func (d *Drops) Bin(step string, kind message.DropKind) *Bin {
	d.mu.Lock()
	defer d.mu.Unlock()
	k := binKey{step, kind}
	if d.bins[k] == nil {
		d.bins[k] = &Bin{binKey: k, all: d}
	}
	return d.bins[k]
}

// Latest returns the records of a step, or of all steps for "". Those of one step and kind are in order.
func (d *Drops) Latest(step string) (all []message.Dropped) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, b := range d.bins {
		if step == "" || b.step == step {
			all = append(all, b.records...)
		}
	}
	return all
}

// Takes reports whether the bin takes a record now. The caller then renders it, and calls Add.
func (b *Bin) Takes() bool { return b.rate.Permits(b.all.clock.Mono()) }

// Add adds a record. It sets its step, kind and time.
func (b *Bin) Add(r message.Dropped) {
	d := b.all
	b.rate.Use(d.clock.Mono(), time.Second/KeptDrops)
	r.Step, r.Kind, r.Time, r.Reason, r.Origin = b.step, b.kind, d.clock.Now(), shorten(r.Reason), shorten(r.Origin)
	d.mu.Lock()
	defer d.mu.Unlock()
	b.records = keepLatest(b.records, r, KeptDrops)
}

// shorten returns a copy of the beginning of a text, in UTF-8.
func shorten(text string) string {
	if len(text) > maxReason {
		text = text[:maxReason] + "…"
	}
	return strings.Clone(strings.ToValidUTF8(text, "\ufffd"))
}
