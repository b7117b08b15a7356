package snapshot

import (
	"cmp"
	"context"
	"hash/crc32"
	"math"
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
)

// fetching is the checkpoint number under which the index keeps fetched segments until a manifest names them. No real
// checkpoint has this number.
const fetching = math.MaxUint64

// Fetch copies the segments of a retained checkpoint that are in the stores named by from into this store, and saves
// a manifest that names them here. It changes the refs in m accordingly, even after an error. The function read returns
// the bytes of one segment.
//
// The store can be used as usual meanwhile. After a crash or an error the checkpoint has either its old manifest or the
// new one.
func (s *Store) Fetch(
	ctx context.Context, g Generation, m *Manifest, from []string, read func(Ref) ([]byte, error),
) (err error) {
	var refs []*Ref
	for r := range m.Refs() {
		if slices.Contains(from, r.Store) {
			refs = append(refs, r)
		}
	}
	defer wrap(&err, "fetch segments of checkpoint %d", m.ID)
	defer func() {
		s.index.Lock()
		defer s.index.Unlock()
		delete(s.index.inProgress, fetching)
		s.index.recount()
	}()

	w := Writer{store: s, generation: g, checkpoint: fetching, positions: map[*trackedVolume]int64{}}
	unflushed := 0
	for _, r := range refs {
		data, err := read(*r)
		if err == nil && !r.Matches(data) {
			err = s.segmentDamage(m.ID, *r, "store "+r.Store, volume.ErrChecksum)
		}
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}

		r.Store, r.Generation, r.Sequence = s.ID(), uint64(g), s.sequence.Add(1)
		if err := w.add(r.key(), data); err != nil {
			return err
		}
		unflushed += len(data)
		if unflushed >= batchBytes { // a checkpoint that is taken meanwhile waits for at most one batch to be synced
			if err := w.Flush(); err != nil {
				return err
			}
			unflushed = 0
		}
	}
	if err := w.Flush(); err != nil {
		return err
	}
	return s.Replace(g, m)
}

// Matches reports whether data has the length and the checksum of the segment.
func (r *Ref) Matches(data []byte) bool {
	return len(data) == int(r.Bytes) && crc32.Checksum(data, castagnoli) == r.CRC
}
