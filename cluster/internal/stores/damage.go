package stores

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// A sender makes a replica equal to its directory, so it would replace good bytes by damaged ones. It therefore first
// reads the state from which the job would resume, and sends nothing if that is damaged.
//
// A running job then meets the damage in its restore, and goes on without the node. Nothing reads the state of an idle
// job, so its owner moves the directory aside. That is a lost disk to the others, and one of them sends its replica.

func isDamage(err error) bool {
	_, ok := errors.AsType[snapshot.Damage](err)
	return ok && !volume.FailedIO(err)
}

func errUnsent(cause error) error {
	return fmt.Errorf("this node cannot read its own copy, and leaves the replica as it is: %w", cause)
}

// addToOpen returns [sentState.addReplica] for a store that an epoch has just opened. The check ends with the first
// checkpoint of the epoch, because its tasks have then read the state.
func (m *Manager) addToOpen(store *snapshot.Store, job string) func(context.Context, snapshot.Replica) error {
	latest := func() uint64 { return control.LatestCheckpoint(m.job(job)).GetId() }
	restored := latest()
	return func(ctx context.Context, r snapshot.Replica) error {
		if latest() == restored {
			if err := store.Scrub(ctx, restored); err != nil {
				return errUnsent(err)
			}
		}
		return store.AddReplica(r)
	}
}

// addToIdle returns [sentState.addReplica] for a directory of an idle job.
func (m *Manager) addToIdle(s *sentState, latest uint64) func(context.Context, snapshot.Replica) error {
	return func(ctx context.Context, r snapshot.Replica) error {
		if s.damage.Load() == nil {
			switch err := snapshot.ScrubDir(ctx, s.dir, latest, m.config.Log); {
			case ctx.Err() != nil:
				return ctx.Err()
			case isDamage(err):
				s.damage.Store(&err)
				m.requestComparison()
			case err != nil: // without a temporary directory, for example, the state still needs its replicas
				m.config.Log.Warn("state is sent without a check for damage", "job", s.name, "err", err)
			}
		}
		if damage := s.damage.Load(); damage != nil && !s.isLastCopy.Load() {
			return errUnsent(*damage)
		}
		return snapshot.ReplicateDir(s.dir, r)
	}
}

// handleDamage acts on the damage that the sender of an idle job has found, if any. The error names the remedy.
func (m *Manager) handleDamage(s *sentState, j *controlv1.Job, c comparison) error {
	found := s.damage.Load()
	if found == nil || s.isLastCopy.Load() {
		return nil
	}
	damage := fmt.Errorf("the state of job %s on node %s is damaged: %w", s.name, c.self, *found)
	hasCopy, absent := c.hasOtherCopy(s.name, s.store), m.AbsentNodes(j)
	switch {
	case hasCopy && s.dir == m.dir(j):
		return m.moveAside(s, damage)
	case hasCopy:
		return fmt.Errorf("%w; another node has this replica, too: stop node %s, delete %s, and start it again",
			damage, c.self, filepath.Dir(s.dir))
	case len(c.silent) > 0:
		return damage
	case len(absent) > 0 && m.config.Replicas > 0:
		return fmt.Errorf("%w; start %s, which may have a replica, or delete the job (cancel -forget)",
			damage, strings.Join(absent, ", "))
	}
	m.config.Log.Error(damage.Error()+"; no node has another copy, so it is sent as it is", "job", s.name)
	s.isLastCopy.Store(true)
	return nil
}

// moveAside renames this node's damaged directory of an idle job. It is deleted with the job.
func (m *Manager) moveAside(s *sentState, damage error) error {
	ctx, cancel := context.WithTimeout(m.ctx, m.config.Timeouts.Claim)
	defer cancel()
	unlock, err := m.config.Jobs.Lock(ctx, s.name)
	if err != nil {
		return errors.Join(damage, err)
	}
	defer unlock()
	if !m.sendsIdle(s.store) { // the directory has been opened or changed meanwhile
		return damage
	}

	parent := filepath.Dir(s.dir)
	aside := filepath.Join(parent, "damaged-"+s.store)
	m.stopSending(s)
	if err := os.Rename(s.dir, aside); err != nil {
		return errors.Join(damage, err)
	}
	m.config.Log.Error(damage.Error()+"; its replicas take its place; check the disk", "job", s.name, "moved", aside)
	m.hasLostDir.Store(true)
	m.requestComparison()
	return volume.Disk{}.SyncDir(parent)
}
