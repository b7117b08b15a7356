package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/internal/commitlog"
	"github.com/flyball-stream/flyball/dataflow/codec"
)

// ErrLogClosed reports that the commit log takes no more records.
var ErrLogClosed = commitlog.ErrClosed

// A Log says that commits may follow a checkpoint. If that is the latest one, a run must not resume from it before it
// has read their log. Package actors/internal/commits has the protocol.
type Log struct {
	Stores []string // identities of the state directories, each of which logs each commit
	// IsLocal says that there is one directory and no cluster, so that [Open] can fold the log.
	IsLocal bool
	// Continues says that the barrier of the checkpoint was a commit of the log before.
	Continues bool
	// InBucket says that the log is in the bucket of the job, and in no directory.
	InBucket bool
}

// A Commit has the parts of a [Manifest] that change between two checkpoints. It is stored, so its fields keep their
// names.
type Commit struct {
	Created         time.Time
	Tasks           []TaskSnapshot // without their states; nil if other stores keep them
	Steps           []StepRecord
	PreviousOutputs []PreviousOutput
	Stores          []string  // the state directories that have changes of state
	Changes         []Changes // in this one
}

// Changes has the changes of one state of a subtask, in the encoding of package state.
type Changes struct {
	Step, State string
	Subtask     int
	Data        []byte
}

// A LogEntry is a record for the log of a store.
type LogEntry struct {
	Base         commitlog.Base
	Previous, ID uint64
	// Commit is nil in the marker, which is the first record after each base. The store adds the changes.
	Commit *Commit
	Bytes  int // of these changes
}

// LogBase returns the base of the log that follows a checkpoint.
func (i Info) LogBase() commitlog.Base {
	return commitlog.Base{Generation: uint64(i.Generation), Checkpoint: i.ID}
}

// NeededStores returns the state directories that have segments of the checkpoint, or may have changes after it.
func (m *Manifest) NeededStores() []string {
	if m.Log == nil {
		return m.Stores()
	}
	return append(m.Stores(), m.Log.Stores...)
}

// HasLogInBucket reports whether a bucket may have commits after the checkpoint, which may be nil.
func (m *Manifest) HasLogInBucket() bool { return m != nil && m.Log != nil && m.Log.InBucket }

// WithCommits returns the ascending numbers of some checkpoints, for a run that resumes from m without its log. If they
// end with m, it adds a number for the commits, by which connectors notice that the run goes back. That is the highest
// number that may have been taken, which is 0 if it is unknown.
func (m *Manifest) WithCommits(kept []uint64, taken uint64) []uint64 {
	if m.Log == nil || len(kept) > 0 && kept[len(kept)-1] > m.ID {
		return kept
	}
	return append(kept, max(m.ID+1, taken))
}

// pendingChanges has the changes of the commit under way, until the leader has them appended.
type pendingChanges struct {
	mu         sync.Mutex
	generation Generation
	commit     uint64
	changes    []Changes
}

// AddChanges keeps changes in memory for [Store.Append]. It forgets the changes of earlier commits.
func (s *Store) AddChanges(g Generation, commit uint64, changes []Changes) {
	p := &s.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	if g > p.generation || g == p.generation && commit > p.commit {
		p.generation, p.commit, p.changes = g, commit, nil
	}
	if g == p.generation && commit == p.commit {
		p.changes = append(p.changes, changes...)
	}
}

func (p *pendingChanges) take(g Generation, commit uint64) (changes []Changes, bytes int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if g == p.generation && commit == p.commit {
		changes, p.changes = p.changes, nil
	}
	for _, c := range changes {
		bytes += len(c.Data)
	}
	return changes, bytes
}

// reservedNumbers is how many numbers [Store.Reserve] takes at a time.
const reservedNumbers = 1 << 12

// Reserve takes the number of a commit, so that no later attempt uses it. It seldom waits for the disk.
func (s *Store) Reserve(g Generation, commit uint64) error {
	if commit < s.NextCheckpoint() {
		return nil
	}
	return s.takeNumber(g, commit+reservedNumbers)
}

// Append makes an entry durable in the log, and in the replicas.
func (s *Store) Append(e LogEntry) (err error) {
	defer wrap(&err, "log commit %d in %s", e.ID, s.cfg.Dir)
	defer func() {
		if errors.As(err, new(*fs.PathError)) {
			s.cfg.Logger.Warn("cannot write the commit log, so a checkpoint takes its place; check the disk", "err", err)
		}
	}()
	r, err := s.LogRecord(e)
	if err != nil {
		return err
	}
	return s.log.Append(e.Base, e.Previous, r)
}

// LogRecord returns the record of an entry. It takes its number, and the changes that the tasks have left.
func (s *Store) LogRecord(e LogEntry) (commitlog.Record, error) {
	g, r := Generation(e.Base.Generation), commitlog.Record{ID: e.ID}
	if err := s.Reserve(g, e.ID); err != nil {
		return r, err
	}
	c, err := codec.For[Commit]()
	if err != nil {
		return r, err
	}
	if e.Commit == nil { // the marker has the schema of the commits
		r.Data = []byte(c.Schema().String())
		return r, nil
	}

	commit, bytes := *e.Commit, 0
	if commit.Changes, bytes = s.pending.take(g, e.ID); bytes != e.Bytes {
		return r, fmt.Errorf("the tasks have left %d bytes of changes, and reported %d", bytes, e.Bytes)
	}
	r.Data, err = c.Append(make([]byte, 0, bytes+1<<10), &commit)
	return r, err
}

// startLog begins the log that follows a new checkpoint, and lists it in a catalogue. The caller holds mu.
func (s *Store) startLog(m *Manifest, next *catalogue) error {
	if m.Log == nil || m.Log.InBucket {
		s.log.Close()
		return nil
	}
	next.logs, next.hasLocalLog = append(slices.Clone(next.logs), m.LogBase()), m.Log.IsLocal
	if m.Log.Continues {
		return nil
	}
	if err := s.log.Start(m.LogBase()); err != nil {
		return err
	}
	return s.cfg.disk.SyncDir(s.cfg.Dir) // a catalogue must not list a log that a power cut has taken
}

// HasLog reports whether the directory has a log that is not cut.
func (s *Store) HasLog() bool { return len(s.catalogue().logs) > 0 }

// LogDamage returns the known [Damage] of a log, or nil.
func (s *Store) LogDamage() error {
	if d := s.logDamaged.Load(); d != nil {
		return *d
	}
	return nil
}

// IsInLog reports whether the damage is in a commit log, and so has cost no checkpoint.
func (d Damage) IsInLog() bool { return errors.As(d.Err, new(*commitlog.FileError)) }

// CutLog removes the logs that a checkpoint has made obsolete. A run must go back to resume from an earlier one.
func (s *Store) CutLog(checkpoint Info) (err error) {
	if !s.HasLog() {
		return nil
	}
	defer wrap(&err, "cut the commit log at checkpoint %d", checkpoint.ID)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return ErrClosed
	}
	return s.dropLogs(func(b commitlog.Base) bool {
		return b.Checkpoint < checkpoint.ID || b.Generation < uint64(checkpoint.Generation)
	})
}

// dropLogs removes some logs. The caller holds mu.
func (s *Store) dropLogs(drop func(commitlog.Base) bool) error {
	next := s.catalogue()
	if !slices.ContainsFunc(next.logs, drop) {
		return nil
	}
	next.logs = slices.DeleteFunc(slices.Clone(next.logs), drop)
	if err := s.saveCatalogue(next, nil); err != nil {
		return err
	}
	s.logDamaged.Store(nil)
	if err := s.removeUnlistedLogs(); err != nil || len(next.logs) > 0 {
		return err
	}
	return s.syncReplicas() // an earlier release may open them next
}

// removeUnlistedLogs removes the files before the first log in the catalogue, or all if it has none. Those of
// the past stay.
func (s *Store) removeUnlistedLogs() error {
	names, err := s.cfg.disk.List(s.cfg.Dir)
	logs, past := s.catalogue().logs, s.past()
	for _, id := range numbers(names, commitlog.Prefix) {
		isListed := slices.ContainsFunc(logs, func(b commitlog.Base) bool { return b.Checkpoint <= id })
		if !isListed && !past.HasRecord(id+1) { // that is the marker with which the file begins
			err = errors.Join(err, s.cfg.disk.RemoveAll(filepath.Join(s.cfg.Dir, commitlog.Name(id))))
		}
	}
	return err
}
