// Package statetest (engine only; do not import) provides a [state.Disk] in memory for tests. It checks how it is used,
// and fails on demand.
//
// A test of an operator passes it with a limit of one byte, so that tables evict each entry as soon as they may:
//
//	b := state.NewBackend(statetest.Spilling(state.Config{Step: "count"}))
package statetest

import (
	"bytes"
	"fmt"
	"sync"

	"github.com/flyball-stream/flyball/dataflow/state"
)

// A Disk keeps extents in memory. The zero Disk is empty.
type Disk struct {
	// BeforeWrite and BeforeRead may be nil. An error from them fails the call.
	BeforeWrite, BeforeRead func() error

	mu      sync.Mutex
	extents map[state.Place][]byte
	last    state.Place
}

// Spilling returns cfg with a new disk and a limit of one byte.
func Spilling(cfg state.Config) state.Config { return new(Disk).Spilling(cfg) }

// Spilling returns cfg with the disk and a limit of one byte.
func (d *Disk) Spilling(cfg state.Config) state.Config {
	cfg.Disk, cfg.Limit = d, func(int64) int64 { return 1 }
	return cfg
}

// Write stores a copy of an extent.
func (d *Disk) Write(extent []byte) (state.Place, error) {
	if d.BeforeWrite != nil {
		if err := d.BeforeWrite(); err != nil {
			return 0, err
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.extents == nil {
		d.extents = map[state.Place][]byte{}
	}
	d.last++
	d.extents[d.last] = bytes.Clone(extent)
	return d.last, nil
}

// Read fails if the extent has been freed or is too short.
func (d *Disk) Read(p state.Place, offset int, to []byte) error {
	if d.BeforeRead != nil {
		if err := d.BeforeRead(); err != nil {
			return err
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	extent := d.extents[p]
	if offset+len(to) > len(extent) {
		return fmt.Errorf("extent %d has %d bytes, not %d", p, len(extent), offset+len(to))
	}
	copy(to, extent[offset:])
	return nil
}

// WillRead does nothing.
func (d *Disk) WillRead(state.Place, int, int) {}

// Free panics unless the disk has the extent, with this size.
func (d *Disk) Free(p state.Place, n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.extents[p]) != n {
		panic(fmt.Sprintf("statetest: free %d bytes of extent %d, which has %d", n, p, len(d.extents[p])))
	}
	delete(d.extents, p)
}

// Bytes returns the size of all extents, in whole pages.
func (d *Disk) Bytes() (n int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, e := range d.extents {
		n += int64((len(e) + state.PageBytes - 1) / state.PageBytes * state.PageBytes)
	}
	return n
}
