package host

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/spill"
	"github.com/flyball-stream/flyball/actors/stats"
)

// watchDisks measures the free space on the disks of the state until ctx ends. A report must not wait for a disk.
func (d *deployment) watchDisks(ctx context.Context) {
	for h := d.host; ctx.Err() == nil; env.WaitRound(ctx, 2*time.Second) {
		free := min(spill.FreeBytes(h.Dir), spill.FreeBytes(cmp.Or(h.SpillDir, h.Dir)))
		d.freeDisk.Store(&free)
	}
}

// rooms returns the space that is left for the host's state.
func (d *deployment) rooms(spilled int64) []stats.Room {
	all := d.env.Memory.Rooms(spilled)
	if free := d.freeDisk.Load(); free != nil && *free < math.MaxInt64 {
		all = append(all, stats.Room{Limit: stats.DiskLimit, Free: *free})
	}
	for i := range all {
		all[i].Host = d.env.Host
	}
	return all
}
