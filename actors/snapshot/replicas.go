package snapshot

import (
	"cmp"
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
)

// A Replica keeps a copy of a state directory elsewhere. Package cluster/replica implements it. After each change that
// a replica applies, its copy is a directory that [Open] and [View] accept.
type Replica = volume.Replica

// AddReplica sends the whole directory to a replica, and returns when the replica is complete. The store can be used as
// usual meanwhile and does not wait for the replica.
//
// From then on, everything that the store acknowledges, such as [Writer.Flush] and [Store.Publish], is durable in the
// replica, too. These calls fail if the replica fails, until it is removed. If AddReplica returns an error, the store
// does not use the replica.
//
// All bytes are verified on their way. AddReplica returns a [Damage] while the latest checkpoint is damaged, or damage
// awaits [Store.Repair].
//
// Another call with the same replica compares the copy with the directory and repairs it.
func (s *Store) AddReplica(r Replica) (err error) {
	defer wrap(&err, "copy state directory %s", s.cfg.Dir)
	s.RemoveReplica(r)
	defer func() {
		if err != nil {
			s.RemoveReplica(r)
			err = cmp.Or(s.checkRepaired(), err)
		}
	}()

	if err := s.copyTo(r); err != nil {
		return err
	}
	if err := cmp.Or(r.Sync(), s.checkRepaired()); err != nil {
		return err
	}

	if err := s.addToLog(r); err != nil {
		return err
	}

	// Changes that became durable here before Require were acknowledged without the replica. The second Sync waits
	// for them. It is short, because the first one has waited for the bulk of the data.
	s.replicas.Require(r)
	return r.Sync()
}

// addToLog sends the commit logs to a replica. Each commit waits for it from then on.
func (s *Store) addToLog(r Replica) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.AddReplica(r, s.catalogue().logs)
}

// checkRepaired returns a [Damage] if a new replica would lack something that the store may yet get back.
func (s *Store) checkRepaired() error {
	if !s.repairs.isDue() && s.Health().Latest == 0 && len(s.unevacuated()) == 0 && s.logDamaged.Load() == nil {
		return nil
	}
	return Damage{Path: s.cfg.Dir, Err: errors.New("it is damaged, and not repaired yet")}
}

// RemoveReplica stops sending changes to a replica. It returns when no call waits for the replica, which the caller may
// then close. It does nothing if the store does not use the replica.
func (s *Store) RemoveReplica(r Replica) {
	s.log.RemoveReplica(r)
	s.replicas.Remove(r)
}

// syncReplicas returns when everything that is durable here is durable in all replicas, too.
func (s *Store) syncReplicas() (err error) {
	defer wrap(&err, "update the replicas of the state")
	return s.replicas.Sync()
}

// copyTo starts sending changes to a replica, and sends it the current files: volumes before the manifests that refer
// to them. At last the replica removes the files that are no longer here.
func (s *Store) copyTo(r Replica) error {
	s.collecting.Lock()
	defer s.collecting.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sealing.Wait()
	if err := s.repairRecords(); err != nil {
		return err
	}
	if err := cmp.Or(s.verifyManifests(), s.verifyLogs(), s.checkRepaired()); err != nil {
		return err
	}
	s.replicas.Add(r)

	names, err := s.cfg.disk.List(s.cfg.Dir)
	if err != nil {
		return err
	}
	for _, v := range s.volumes() {
		if v.isEvacuated.Load() {
			continue
		}
		if err := v.CopyTo(r, s.liveIn(v)); err != nil {
			return err
		}
	}

	lost := s.Health().All
	for _, e := range s.List() {
		err := s.cfg.disk.CopyRecordTo(r, s.manifestPath(e.ID))
		if err != nil && (!volume.IsDamage(err) || !slices.Contains(lost, e.ID)) {
			return err
		}
	}
	for _, name := range []string{catalogueName, identityName} {
		if name == catalogueName && s.Generation() == 0 {
			continue // there is none yet
		}
		if err := s.cfg.disk.CopyRecordTo(r, filepath.Join(s.cfg.Dir, name)); err != nil {
			return err
		}
	}

	if len(lost) == 0 { // otherwise the replica may have files that are missing here
		r.Apply(volume.Change{Op: volume.Retain, Path: strings.Join(names, "\n")})
	}
	return nil
}
