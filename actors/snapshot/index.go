package snapshot

import (
	"encoding/binary"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
)

// A segmentKey identifies a segment and is its key in a volume: generation, checkpoint, sequence and length, all
// big-endian. The length is part of the key because Badger reports the length of a value in the value log only
// roughly.
type segmentKey [28]byte

func (r *Ref) key() (k segmentKey) {
	binary.BigEndian.PutUint64(k[:], r.Generation)
	binary.BigEndian.PutUint64(k[8:], r.Checkpoint)
	binary.BigEndian.PutUint64(k[16:], r.Sequence)
	binary.BigEndian.PutUint32(k[24:], r.Bytes)
	return k
}

// segmentBytes returns the length of the segment.
func (k segmentKey) segmentBytes() int64 { return int64(binary.BigEndian.Uint32(k[24:])) }

// storedBytes returns the space that the segment and its key take in a volume.
func (k segmentKey) storedBytes() int64 { return int64(len(k)) + k.segmentBytes() }

// A trackedVolume is a volume and the number of its bytes that checkpoints need.
type trackedVolume struct {
	*volume.Volume
	dir      string
	live     int64 // bytes of needed segments and their keys
	segments int   // number of needed segments

	created time.Time // zero if another process has written it
	isSmall bool      // it has a smallMemtable
	batches int       // written by this process; guarded by Store.mu

	isEvacuated atomic.Bool // it is quarantined, and has only damaged segments left
}

// count adds a segment to the needed ones of the volume if n is 1, and removes it if n is -1.
func (v *trackedVolume) count(k segmentKey, n int) {
	v.live += int64(n) * k.storedBytes()
	v.segments += n
}

// A segment is the place of a stored segment.
type segment struct {
	volume  *trackedVolume
	damaged bool // a read returned other bytes than were written
	needed  bool // used by recount
}

// index is a store's knowledge of its directory. Callers of its methods hold its mutex. The mutex is never held
// during disk accesses, so lookups do not wait for the disk.
type index struct {
	sync.Mutex
	catalogue catalogue
	past      Past // of the newest checkpoint

	volumes    []*trackedVolume // oldest first
	active     *trackedVolume   // takes new segments; changes only while the store's mu is held, too
	unreadable []Damage         // volumes that cannot be read

	segments map[segmentKey]*segment
	retained map[uint64][]*segment // segments of each retained checkpoint, by its number
	// inProgress has the segments of unfinished checkpoints, by checkpoint number. It also has the segments of the
	// newest published checkpoint, because the next one may refer to them.
	inProgress map[uint64][]*segment
	closedUpTo uint64 // checkpoints up to this number are published or abandoned

	damaged         map[uint64]error // retained checkpoints that are not whole, by number
	health          *Health          // the cached result of Store.Health, or nil
	catalogueDamage []Damage         // may have cost checkpoints newer than the retained ones
	isGuessed       bool             // the catalogue's generation is one of a manifest plus numberGap
}

// add records that a volume has a segment.
func (x *index) add(k segmentKey, v *trackedVolume) *segment {
	g := &segment{volume: v}
	x.segments[k] = g
	v.count(k, 1)
	return g
}

// move records that another volume has an intact copy of a segment, unless the segment is no longer needed.
func (x *index) move(k segmentKey, to *trackedVolume) {
	if g := x.segments[k]; g != nil {
		g.volume.count(k, -1)
		to.count(k, 1)
		g.volume, g.damaged, x.health = to, false, nil
	}
}

// recount forgets the segments that no retained or unfinished checkpoint needs, and sums up the live bytes of volumes.
func (x *index) recount() {
	x.health = nil
	for _, checkpoints := range []map[uint64][]*segment{x.retained, x.inProgress} {
		for _, segments := range checkpoints {
			for _, g := range segments {
				g.needed = true
			}
		}
	}
	for _, v := range x.volumes {
		v.live, v.segments = 0, 0
	}

	for k, g := range x.segments {
		if !g.needed {
			delete(x.segments, k)
			continue
		}
		g.needed = false
		g.volume.count(k, 1)
	}
}

// abandon forgets the segments of unfinished checkpoints up to a number and refuses further ones.
func (x *index) abandon(upTo uint64) {
	maps.DeleteFunc(x.inProgress, func(id uint64, _ []*segment) bool { return id <= upTo || id == staged })
	x.closedUpTo = max(x.closedUpTo, upTo)
	x.recount()
}

// newVolumeSize returns the capacity for a new volume, and the number of live bytes in all volumes. The capacity is a
// share of the live bytes: larger volumes keep their number low, smaller ones waste less space when half of a volume
// is dead.
func (x *index) newVolumeSize(cfg Config) (size, live int64) {
	for _, v := range x.volumes {
		live += v.live
	}
	return max(cfg.volumeBytes, min(live/volumesOfLive, cfg.MemoryBytes)), live
}
