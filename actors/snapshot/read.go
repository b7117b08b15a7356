package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"
	"syscall"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
)

// Latest returns the newest whole checkpoint, or nil if the directory has no checkpoint.
//
// A checkpoint is whole if its manifest can be read and all its segments that belong to this store exist. Latest does
// not read the segments: if the bytes of one have changed, [Store.Read] notices it, and from then on Latest skips the
// checkpoints that need it.
//
// The returned damage lists the checkpoints that were skipped and anything else that may have cost a newer checkpoint.
// If there are checkpoints and none of them is whole, the error is [ErrDamaged]. If the system failed to read the
// directory, Latest returns that error, and the next call may succeed.
//
// If checkOthers is not nil, it reports whether the parts of a checkpoint in other stores are whole. If it returns a
// [Damage], Latest skips the checkpoint. Latest returns any other error.
func (s *Store) Latest(checkOthers func(*Manifest) error) (*Manifest, []Damage, error) {
	s.index.Lock()
	entries, damage := s.index.catalogue.entries, slices.Clone(s.index.catalogueDamage)
	s.index.Unlock()
	if d := s.logDamaged.Load(); d != nil {
		damage = append(damage, *d)
	}

	for _, e := range slices.Backward(entries) {
		m, err := s.refuseExcerpt(s.loadWhole(e.ID))
		if err == nil && checkOthers != nil {
			err = checkOthers(m)
		}
		if err == nil {
			return m, damage, nil
		}
		d, damaged := errors.AsType[Damage](err)
		if volume.FailedIO(err) || !damaged || errors.Is(err, ErrExcerpt) {
			return nil, damage, fmt.Errorf("find the latest checkpoint: %w", err)
		}
		damage = append(damage, d)
	}
	if len(damage) > 0 {
		return nil, damage, fmt.Errorf("find the latest checkpoint in %s: %w", s.cfg.Dir, ErrDamaged)
	}
	return nil, nil, nil
}

// Load returns a retained checkpoint, or a [Damage] if it is not whole; see [Store.Latest].
func (s *Store) Load(id uint64) (*Manifest, error) { return s.refuseExcerpt(s.LoadOwn(id)) }

// LoadOwn is Load for a caller that needs only this store's part of a checkpoint. It may return an excerpt.
func (s *Store) LoadOwn(id uint64) (m *Manifest, err error) {
	defer wrap(&err, "load checkpoint %d", id)
	if !s.isRetained(id) {
		return nil, ErrNotFound
	}
	m, err = s.loadWhole(id)
	// If the checkpoint was retired meanwhile, its segments are gone and loadWhole has reported damage.
	if !s.isRetained(id) {
		return nil, ErrNotFound
	}
	return m, err
}

// Manifests returns the retained checkpoints, oldest first. It omits checkpoints that are retired while it reads.
// Some may be excerpts.
func (s *Store) Manifests() (all []*Manifest, err error) {
	for _, e := range s.List() {
		m, err := s.LoadOwn(e.ID)
		if errors.Is(err, ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		all = append(all, m)
	}
	return all, nil
}

// Check reports whether this store has its part of a checkpoint, whose manifest m comes from another store. It returns
// the damage if the part is missing or incomplete, and err if the system failed to read it. The store's own manifest
// may be older than m: another store may have fetched segments of a savepoint since.
func (s *Store) Check(m *Manifest) (damage, err error) {
	if !slices.Contains(m.Stores(), s.ID()) {
		return nil, nil
	}

	_, err = s.LoadOwn(m.ID)
	if err == nil {
		s.index.Lock()
		_, err = s.findSegments(m)
		s.index.Unlock()
	}
	if volume.FailedIO(err) {
		return nil, err
	}
	return err, nil
}

// loadWhole loads a manifest and returns an error unless the checkpoint is whole. A checkpoint that was damaged when
// the directory was opened stays so, because the index has not kept its other segments.
func (s *Store) loadWhole(id uint64) (*Manifest, error) {
	s.index.Lock()
	err := s.index.damaged[id]
	s.index.Unlock()
	if err != nil {
		return nil, err
	}

	m, err := s.loadManifest(id)
	if err != nil {
		return nil, err
	}
	s.index.Lock()
	defer s.index.Unlock()
	_, err = s.findSegments(m)
	return m, err
}

// findSegments returns the segments of a manifest that this store has, and a [Damage] if one is missing or damaged. The
// caller holds the lock of the index.
func (s *Store) findSegments(m *Manifest) (found []*segment, err error) {
	for r := range m.Refs(s.ID()) {
		g := s.index.segments[r.key()]
		switch {
		case g == nil && err == nil:
			errs := []error{errors.New("the segment is missing")}
			for _, d := range s.index.unreadable { // the segment may have been in one of these volumes
				errs = append(errs, d)
			}
			err = s.segmentDamage(m.ID, *r, s.cfg.Dir, errors.Join(errs...))
		case g != nil && g.damaged && err == nil:
			err = s.segmentDamage(m.ID, *r, g.volume.dir, cmp.Or(g.volume.Damage(), volume.ErrChecksum))
		}
		if g != nil {
			found = append(found, g)
		}
	}
	return found, err
}

func (s *Store) segmentDamage(id uint64, r Ref, path string, err error) Damage {
	return Damage{
		Checkpoint: id, Path: path, Step: r.Step, State: r.State, KeyGroup: r.KeyGroup, Err: err,
	}
}

// loadManifest reads the manifest of a checkpoint. The error is a [Damage].
func (s *Store) loadManifest(id uint64) (*Manifest, error) {
	path, m := s.manifestPath(id), &Manifest{}
	err := readRecord(s.cfg.disk, path, (*plain)(m))
	if err == nil && (m.ID != id || !m.isOf(s.cfg.Flow)) {
		err = fmt.Errorf("it is checkpoint %d of flow %q", m.ID, m.Flow)
	}
	if err != nil {
		return nil, Damage{Checkpoint: id, Path: path, Err: fmt.Errorf("read manifest: %w", err)}
	}
	return m, nil
}

// Read appends a segment of this store to buf and returns the extended buffer. It returns the bytes that were written
// or an error that names checkpoint, step, state and key group. If the bytes have changed, the store gets them from
// a replica, or else remembers the segment as damaged. If the system failed to read them, the next call may succeed.
func (s *Store) Read(r Ref, buf []byte) ([]byte, error) {
	if r.Store != s.ID() {
		return buf, fmt.Errorf("read segment: it is in the state directory with the id %s, and this is %s",
			r.Store, s.ID())
	}
	out, dir, err := s.readSegment(r.key(), buf)
	if err != nil && !volume.FailedIO(err) && s.repairs.source.Load() != nil {
		s.AwaitRepair()
		out, dir, err = s.readSegment(r.key(), buf)
	}
	if err == nil && crc32.Checksum(out[len(buf):], castagnoli) != r.CRC {
		err = volume.ErrChecksum
	}
	if err != nil {
		return buf, fmt.Errorf("read segment: %w", s.segmentDamage(r.Checkpoint, r, dir, err))
	}
	return out, nil
}

// readSegment appends a segment to buf, and returns the directory in which it was looked for.
func (s *Store) readSegment(k segmentKey, buf []byte) (out []byte, dir string, err error) {
	// Collect may move the segment and close its volume between the look-up and the read. Then the index has the new
	// volume. Eight moves in a row do not happen.
	var v *trackedVolume
	for range 8 {
		s.index.Lock()
		g := s.index.segments[k]
		if g == nil {
			s.index.Unlock()
			return buf, s.cfg.Dir, errors.New("the segment is missing")
		}
		v = g.volume
		s.index.Unlock()

		out, err = v.Get(k[:], buf)
		dir = v.dir
		if !errors.Is(err, fs.ErrClosed) {
			break
		}
	}
	if err == nil && int64(len(out)-len(buf)) != k.segmentBytes() {
		err = volume.ErrChecksum
	}

	if err != nil && !volume.FailedIO(err) && !errors.Is(err, fs.ErrClosed) || v.hasBadSector(err) {
		s.markDamaged(k, v, err)
	}
	return out, dir, err
}

// hasBadSector reports whether the failed read of a segment confirms the I/O error for which its volume is quarantined.
// A single such error may pass.
func (v *trackedVolume) hasBadSector(err error) bool {
	return errors.Is(err, syscall.EIO) && errors.Is(v.Damage(), syscall.EIO)
}

// markDamaged notes that a segment cannot be read from a volume.
func (s *Store) markDamaged(k segmentKey, v *trackedVolume, cause error) {
	x := &s.index
	x.Lock()
	g := x.segments[k]
	if g != nil && g.volume == v && !g.damaged {
		g.damaged, x.health = true, nil
		v.Quarantine(cause)
		s.repairs.request()
	}
	x.Unlock()
}

// Verify reads all segments of a checkpoint that are in this store and returns the damage. That includes the damage of
// the catalogue and the commit log, which names no checkpoint.
func (s *Store) Verify(id uint64) (damage []Damage) {
	if !s.isRetained(id) {
		return []Damage{{Checkpoint: id, Path: s.cfg.Dir, Err: ErrNotFound}}
	}
	m, err := s.loadManifest(id)
	if d, damaged := errors.AsType[Damage](err); damaged {
		return []Damage{d}
	}

	var buf []byte
	for r := range m.Refs(s.ID()) {
		buf, err = s.Read(*r, buf[:0])
		if d, damaged := errors.AsType[Damage](err); damaged {
			d.Checkpoint = id
			damage = append(damage, d)
		}
	}
	return append(damage, sharedDamage(s)...)
}

// sharedDamage returns the damage that may have cost later checkpoints or commits than the store lists.
func sharedDamage(s *Store) []Damage {
	s.index.Lock()
	damage := slices.Clone(s.index.catalogueDamage)
	s.index.Unlock()

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, base := range s.catalogue().logs {
		files, err := s.readLog(base)
		if d, ok := errors.AsType[Damage](err); ok {
			damage = append(damage, d)
		} else if err != nil {
			damage = append(damage, Damage{Path: s.cfg.Dir, Err: err})
		} else if end := endOf(base, files); end.IsGarbled {
			WarnOfGarbledEnd(s.cfg.Logger, s.cfg.Dir, end)
		}
	}
	return damage
}
