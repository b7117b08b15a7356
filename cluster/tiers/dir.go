package tiers

import (
	"cmp"
	"context"
	"path/filepath"

	"github.com/flyball-stream/flyball/actors/snapshot"
)

// What the checkpoints in a place survive.
const (
	survivesInMemory    = "a crash of the process, but not a restart of the machine"
	survivesInContainer = "a crash of the process, but not the removal of its container"
	survivesOnDisk      = "a crash and a power cut, but not the loss of the disk"
	survivesOnServer    = "the loss of the machine, but not of the file server"
	survivesInReplica   = "the loss of either node with its disk, but not of most servers"
	survivesInShared    = "the loss of the job's nodes with their disks, but not of most servers"
	survivesInStore     = "the loss of all machines with their disks, but not of " // and the name of the store
)

// A Dir is a directory for checkpoints and for a spill file.
type Dir struct {
	Path      string // must exist
	Name      string // default Path
	SpillPath string // for the spill file; default Path
	// TableBytes limits the size of each table of a checkpoint, and with it the memory; default 16 MB.
	TableBytes int64
}

// Describe implements [Place].
func (d Dir) Describe() Tier {
	return Tier{Name: cmp.Or(d.Name, d.Path), Survives: dirSurvives(d.Path), Spills: true}
}

// Checkpoint implements [Place].
func (d Dir) Checkpoint(ctx context.Context, bytes int64) (c Checkpoint, err error) {
	err = inScratch(d.Path, bytes, func(scratch string) error {
		dir := filepath.Join(scratch, "state")
		err := withSaver(ctx, dir, func(s *saver) (err error) {
			s.tableBytes = cmp.Or(d.TableBytes, s.tableBytes)
			c, err = s.measure(ctx, bytes)
			return err
		})
		if err == nil {
			err = uncache(dir)
		}
		if err != nil {
			return err
		}
		return c.restore(ctx, func() (*snapshot.Store, error) { return snapshot.Open(storeConfig(dir)) })
	})
	return c, err
}

// Misses implements [Spiller].
func (d Dir) Misses(ctx context.Context, bytes int64) (Misses, error) {
	return measureMisses(ctx, cmp.Or(d.SpillPath, d.Path), bytes)
}
