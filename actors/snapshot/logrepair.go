package snapshot

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/flyball-stream/flyball/actors/internal/commitlog"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// A damaged file of a commit log is replaced by any intact copy, since each has all commits that count. Until then the
// store makes no replicas, which would take the place of these copies. In a running job, the next checkpoint cuts the
// damage off.

var repairLogPoint = failpoint.New("snapshot.repair-log")

// verifyLogs reads all logs, and notes their damage.
func (s *Store) verifyLogs() error {
	for _, base := range s.catalogue().logs {
		if _, err := s.readLog(base); err != nil {
			s.noteLogDamage(err)
			return err
		}
	}
	return nil
}

// noteLogDamage reports whether an error of readLog is damage. If so, it asks for a repair.
func (s *Store) noteLogDamage(err error) bool {
	d, ok := errors.AsType[Damage](err)
	if ok && s.HasLog() && s.logDamaged.Swap(&d) == nil {
		s.reportDamage(d.Path, d.Err)
	}
	return ok
}

// repairLogs fetches the damaged files of logs.
func (s *Store) repairLogs(ctx context.Context, from Source) error {
	for s.logDamaged.Load() != nil {
		s.log.Close()
		err := s.verifyLogs()
		damaged, ok := errors.AsType[*commitlog.FileError](err)
		if !ok {
			s.logDamaged.Store(nil)
		}
		if !ok || volume.FailedIO(err) {
			return err
		}
		b, err := from.Log(ctx, damaged.Checkpoint, func(b []byte) bool {
			f, err := commitlog.Parse(b, damaged.Checkpoint)
			return err == nil && f.Base == damaged.Base
		})
		if err != nil {
			return err
		}

		d := s.cfg.disk
		d.Replicas = nil
		path := filepath.Join(s.cfg.Dir, commitlog.Name(damaged.Checkpoint))
		if err := errors.Join(d.WriteFile(path, b), d.SyncDir(s.cfg.Dir)); err != nil {
			return err
		}
		repairLogPoint.Hit()
		s.cfg.Logger.Info("repaired the commit log from a replica", "path", path)
	}
	return nil
}

// ReadLogFile returns the verified bytes of the file of a commit log that follows a checkpoint, without a torn end.
func ReadLogFile(dir string, checkpoint uint64) ([]byte, error) {
	f, err := commitlog.ReadFile(volume.Disk{}, dir, checkpoint)
	if err != nil {
		return nil, err
	}
	return f.Bytes, nil
}
