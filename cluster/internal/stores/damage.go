package stores

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/oklog/ulid/v2"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// An open store verifies and repairs itself. This file does the same for the closed directories of idle jobs.
//
// A sender makes a replica equal to its directory, so it would replace good bytes by damaged ones. It therefore first
// verifies the directory, and sends nothing if that is damaged. The next comparison repairs it from the other copies.
// Once in each scrub period every directory is sent again, which verifies both ends and repairs the replica.

var scrubIdlePoint = failpoint.New("stores.scrub-idle")

func isDamage(err error) bool {
	_, ok := errors.AsType[snapshot.Damage](err)
	return ok && !volume.FailedIO(err)
}

// verifyIdle returns an error if a directory of an idle job must not be sent.
func (m *Manager) verifyIdle(ctx context.Context, s *sentState, rate snapshot.Rate) error {
	if s.damage.Load() == nil {
		switch err := snapshot.ScrubDir(ctx, s.dir, s.lost, rate); {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.As(err, new(snapshot.Damage)):
			s.damage.Store(&err)
			m.hasLostDir.Store(true) // without its catalogue, for example, another node must take over
			m.requestComparison()
		case err != nil: // without a temporary directory, for example, the state still needs its replicas
			m.config.Log.Warn("state is sent without a check for damage", "job", s.name, "err", err)
		}
	}
	if damage := s.damage.Load(); damage != nil {
		return fmt.Errorf("this node cannot read its own copy, and leaves the replica as it is: %w", *damage)
	}
	return nil
}

// scrubIdleJobs scrubs the directories of idle jobs, one after the other, until the node closes.
func (m *Manager) scrubIdleJobs() {
	for env.Wait(m.ctx, snapshot.ScrubPeriod.Get()); m.ctx.Err() == nil; env.Wait(m.ctx, snapshot.ScrubPeriod.Get()) {
		for _, s := range m.idleSenders("") {
			m.scrubIdle(s)
		}
	}
}

// scrubIdle verifies a directory and its complete replicas. It gives way to any other use of them.
func (m *Manager) scrubIdle(s *sentState) {
	ctx, cancel := context.WithCancel(m.ctx)
	defer cancel()
	m.mu.Lock()
	if s.ctx.Err() != nil {
		m.mu.Unlock()
		return
	}
	defer context.AfterFunc(s.ctx, cancel)()
	s.sending.Add(1)
	defer s.sending.Done()
	s.stopScrub = cancel
	slots := slices.Clone(s.slots)
	m.mu.Unlock()

	scrubIdlePoint.Hit()
	if m.verifyIdle(ctx, s, snapshot.Background) != nil {
		return
	}
	for i, was := range slots {
		if was.retarget == nil {
			continue
		}
		sender, end := s.newSender(ctx, m.dialer(was.node), m.config.Timeouts.Patience, nil)
		err := snapshot.ReplicateDir(s.dir, pacedReplica{sender, ctx})
		end()

		m.mu.Lock()
		if err != nil && ctx.Err() == nil {
			s.slots[i].err = err
			s.slots[i].retarget()
		}
		m.mu.Unlock()
	}
}

// A pacedReplica takes files at the rate of a scrub.
type pacedReplica struct {
	snapshot.Replica
	ctx context.Context
}

func (r pacedReplica) Apply(c volume.Change) {
	r.Replica.Apply(c)
	_ = snapshot.Background.Pause(r.ctx, c.Length) // the sender ends with ctx, too
}

// handleDamage repairs the directory of an idle job if its sender has found damage. The error names the remedy.
func (m *Manager) handleDamage(s *sentState, j *controlv1.Job, c comparison) error {
	found := s.damage.Load()
	if found == nil {
		return nil
	}
	damage := fmt.Errorf("the state of job %s on node %s is damaged: %w", s.name, c.self, *found)
	if len(c.silent) > 0 {
		return damage
	}
	var absent []string
	if m.config.Replicas > 0 {
		absent = m.AbsentNodes(j)
	}

	if len(absent) == 0 || !slices.Equal(absent, s.awaited) {
		if err := m.repairIdle(s, j, absent); err != nil {
			return errors.Join(damage, err)
		}
	}
	if s.awaited != nil {
		return fmt.Errorf("%w; start %s, which may have a replica, or delete the job (cancel -forget)",
			damage, strings.Join(absent, ", "))
	}
	return nil
}

// repairIdle repairs a directory from the nodes that are there. It gives up the checkpoints that stay damaged, unless
// absent nodes may have them.
func (m *Manager) repairIdle(s *sentState, j *controlv1.Job, absent []string) error {
	ctx, cancel := context.WithTimeout(m.ctx, m.config.Timeouts.Claim)
	defer cancel()
	unlock, err := m.config.Jobs.Lock(ctx, s.name)
	if err != nil {
		return err
	}
	defer unlock()
	if !m.sendsIdle(s.store) {
		return errors.New("the directory has been opened or changed meanwhile")
	}
	m.stopSending(s)
	defer m.startSending(s)

	var left snapshot.Health
	repair := func(dir string) error {
		owner, err := snapshot.Owner(dir)
		if err == nil {
			cfg := snapshot.Config{Dir: dir, Flow: owner.Flow, Logger: m.config.Log.With("job", s.name)}
			left, err = snapshot.RepairDir(m.ctx, cfg, source{m, s.name, s.store, dir})
		}
		return err
	}
	if s.dir == m.dir(j) {
		err = repair(s.dir)
	} else {
		err = m.local.Change(s.identity, s.store, repair)
	}

	switch {
	case err != nil:
		return err
	case left.IsGrave() && len(absent) > 0:
		s.awaited = absent
		return nil
	case left.All != nil:
		m.config.Log.Error("checkpoints are damaged, and no node has another copy; check the disk, and resume the job "+
			"from another one (submit -from)", "job", s.name, "checkpoints", left.All)
	}
	s.lost, s.awaited = left.All, nil
	s.damage.Store(nil)
	return nil
}

// Quarantine moves a job's closed state directory aside if it has lost its identity. The node then uses the replicas,
// as after the loss of its disk. The files stay until the job is forgotten. The caller holds the job's lock.
func (m *Manager) Quarantine(job string) {
	j := m.job(job)
	if j == nil || m.config.Replicas == 0 && m.shared == nil || !snapshot.HasLostIdentity(m.dir(j)) {
		return
	}
	m.StopIdle(job)
	dir := m.dir(j)
	aside := filepath.Join(filepath.Dir(dir), "damaged-"+ulid.Make().String())
	lock, err := snapshot.LockDir(dir) // an open store repairs its identity itself
	if err == nil {
		err = errors.Join(lock.Unlock(), os.Rename(dir, aside), volume.Disk{}.SyncDir(filepath.Dir(dir)))
	}
	if err != nil {
		m.config.Log.Warn("cannot quarantine a damaged state directory", "job", job, "err", err)
		return
	}
	m.config.Log.Error("stored state is damaged, and its replicas take its place; check the disk",
		"job", job, "moved", aside)
}
