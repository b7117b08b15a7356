package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"

	"github.com/flyball-stream/flyball/actors/internal/commitlog"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// To fold a log is to make an ordinary checkpoint of it, which has the number of its last commit. All other code reads
// only checkpoints.

var foldPoint = failpoint.New("snapshot.fold")

// A LogEnd has the numbers of the last two records in a copy of a log. The base stands for missing ones.
type LogEnd struct {
	Previous, Last uint64
	IsGarbled      bool // an unreadable record follows; see [commitlog.File.IsGarbled]
}

// WarnOfGarbledEnd reports that a log may have lost a published commit. Where names its directory or host.
func WarnOfGarbledEnd(log *slog.Logger, where string, end LogEnd) {
	log.Warn("the last record of the commit log is unreadable, and is left out; unless a power cut has torn it, it "+
		"is damaged, and its output may repeat; check the disk", "in", where, "after", end.Last)
}

// A Fold is the result of folding the log of one store, or of several.
type Fold struct {
	ID       uint64 // of the last commit; 0 if there is only a marker
	Commit   Commit // that one, without changes, and with the Stores of all commits
	Segments []FoldedSegment
	Bytes    int64 // of the records
}

// A FoldedSegment has changes of a subtask.
type FoldedSegment struct {
	Ref     Ref
	Subtask int
}

// Add adds the fold of another store, up to the same commit.
func (f *Fold) Add(other Fold) {
	if len(f.Commit.Tasks) == 0 {
		f.ID, f.Commit = other.ID, other.Commit
	}
	f.Segments, f.Bytes = append(f.Segments, other.Segments...), f.Bytes+other.Bytes
}

// readLog returns the files of a log. The error is a [Damage], unless the system has failed.
func (s *Store) readLog(base commitlog.Base) ([]*commitlog.File, error) {
	return s.readLogUpTo(base, math.MaxUint64)
}

func (s *Store) readLogUpTo(base commitlog.Base, upto uint64) ([]*commitlog.File, error) {
	files, err := commitlog.ReadUpTo(s.cfg.disk, s.cfg.Dir, base, upto)
	if err != nil && !volume.FailedIO(err) {
		err = Damage{Path: s.cfg.Dir, Err: fmt.Errorf("the commits after checkpoint %d: %w", base.Checkpoint, err)}
	}
	return files, err
}

// LogEnd returns the end of a log. A later generation must have begun, unless the store is a view.
func (s *Store) LogEnd(base commitlog.Base) (LogEnd, error) {
	files, err := s.readLog(base)
	if s.noteLogDamage(err) {
		s.AwaitRepair()
		files, err = s.readLog(base)
	}
	return endOf(base, files), err
}

func endOf(base commitlog.Base, files []*commitlog.File) LogEnd {
	end := LogEnd{Previous: base.Checkpoint, Last: base.Checkpoint}
	for _, f := range files {
		for _, r := range f.Records {
			end.Previous, end.Last = end.Last, r.ID
		}
		end.IsGarbled = f.IsGarbled
	}
	return end
}

// eachCommit calls visit with the commits up to a number.
func eachCommit(files []*commitlog.File, upto uint64, visit func(commitlog.Record, Commit) error) error {
	for _, f := range files {
		if len(f.Records) == 0 {
			break
		}
		d, err := decoderFor[Commit](f.Records[0].Data)
		if err != nil {
			return fmt.Errorf("%w in the commit log; run the release that wrote it: %w", ErrFormat, err)
		}
		for _, r := range f.Records[1:] {
			if r.ID > upto {
				break
			}
			var c Commit
			_, err := d.Decode(r.Data, &c)
			if err == nil {
				err = visit(r, c)
			}
			if err != nil {
				return fmt.Errorf("commit %d: %w", r.ID, err)
			}
		}
	}
	return nil
}

// replay calls add with the changes of the commits up to a number. It returns their fold without segments.
func replay(files []*commitlog.File, upto uint64, add func(Changes) error) (fold Fold, err error) {
	err = eachCommit(files, upto, func(r commitlog.Record, c Commit) error {
		for _, changes := range c.Changes {
			if err := add(changes); err != nil {
				return err
			}
		}
		c.Changes, c.Stores = nil, append(c.Stores, fold.Commit.Stores...)
		slices.Sort(c.Stores)
		c.Stores = slices.Compact(c.Stores)
		fold = Fold{ID: r.ID, Commit: c, Bytes: fold.Bytes + int64(len(r.Data))}
		return nil
	})
	return fold, err
}

// FoldLog stores the changes in the log of a store, which may be this one, up to a commit. The segments last as long as
// the ones of [Store.Stage].
func (s *Store) FoldLog(g Generation, from *Store, base commitlog.Base, upto uint64) (Fold, error) {
	files, err := from.readLogUpTo(base, upto)
	if err != nil {
		return Fold{}, err
	}
	if last := endOf(base, files).Last; last < upto {
		return Fold{}, Damage{Path: from.cfg.Dir, Err: fmt.Errorf("its commit log ends at %d, before %d", last, upto)}
	}
	return s.foldFiles(g, files, upto)
}

// FoldRecords returns the checkpoint that a generation makes of another one and its log, which the caller has read from
// a bucket. The new segments last as long as the ones of [Store.Stage].
func (s *Store) FoldRecords(g Generation, base *Manifest, files []*commitlog.File) (*Manifest, error) {
	upto := endOf(base.LogBase(), files).Last
	fold, err := s.foldFiles(g, files, upto)
	if err != nil {
		return nil, err
	}
	m, err := base.Folded(g, fold, upto)
	if err == nil && upto == base.ID { // it replaces the base, which a user may have kept
		m.Kind, m.Label = base.Kind, base.Label
	}
	return m, err
}

func (s *Store) foldFiles(g Generation, files []*commitlog.File, upto uint64) (_ Fold, err error) {
	defer wrap(&err, "fold the commit log up to number %d", upto)
	foldPoint.Hit()
	w := s.newStager(g)
	fold, err := foldWith(files, upto, func(segment Segment, data []byte) (Ref, error) {
		return w.put(segment, upto, data)
	})
	if err != nil {
		return fold, err
	}
	return fold, w.Flush()
}

// foldWith merges the changes of the commits up to a number, and calls put with each segment.
func foldWith(files []*commitlog.File, upto uint64, put func(Segment, []byte) (Ref, error)) (Fold, error) {
	type owner struct {
		step, state string
		subtask     int
	}
	var owners []owner
	replays := map[owner]*state.Replay{}
	fold, err := replay(files, upto, func(c Changes) error {
		o := owner{c.Step, c.State, c.Subtask}
		if replays[o] == nil {
			replays[o], owners = &state.Replay{}, append(owners, o)
		}
		return replays[o].Add(c.Data)
	})
	if err != nil {
		return fold, err
	}

	for _, o := range owners {
		for b := range replays[o].Blocks() {
			segment := Segment{
				Step: o.step, State: o.state, KeyGroup: uint16(b.Group), Kind: Delta, Entries: uint32(b.Entries),
			}
			ref, err := put(segment, b.Data)
			if err != nil {
				return fold, err
			}
			fold.Segments = append(fold.Segments, FoldedSegment{ref, o.subtask})
		}
		delete(replays, o)
	}
	return fold, nil
}

// Folded returns the checkpoint that a generation makes of m and the fold of its log up to a number.
func (m *Manifest) Folded(g Generation, f Fold, upto uint64) (*Manifest, error) {
	next := *m
	next.Tasks, next.Log, next.CommittedOn = slices.Clone(m.Tasks), nil, ""
	next.Generation, next.Kind, next.Label = g, Checkpoint, ""
	if c := f.Commit; f.ID != 0 {
		if len(c.Tasks) != len(m.Tasks) {
			return nil, fmt.Errorf("commit %d has %d tasks, and checkpoint %d has %d",
				f.ID, len(c.Tasks), m.ID, len(m.Tasks))
		}
		next.ID, next.Created, next.Tasks = f.ID, c.Created, slices.Clone(c.Tasks)
		next.Steps, next.PreviousOutputs = c.Steps, c.PreviousOutputs
	}

	type owner struct {
		stateKey
		subtask int
	}
	added := map[owner][]Ref{}
	for _, s := range f.Segments {
		o := owner{stateKey{s.Ref.Step, s.Ref.State}, s.Subtask}
		added[o] = append(added[o], s.Ref)
	}
	for i := range next.Tasks {
		t := &next.Tasks[i]
		t.States = slices.Clone(m.Tasks[i].States)
		for j := range t.States {
			s := &t.States[j]
			o := owner{stateKey{s.Step, s.State}, t.Subtask}
			s.Segments = slices.Concat(s.Segments, added[o])
			slices.SortStableFunc(s.Segments, func(a, b Ref) int { return cmp.Compare(a.KeyGroup, b.KeyGroup) })
			delete(added, o)
		}
	}
	for o := range added {
		return nil, fmt.Errorf("commit %d changes state %q of step %q, which checkpoint %d lacks",
			f.ID, o.state, o.step, m.ID)
	}

	if next.ID < upto { // a marker follows, which says that sinks have committed
		next = *next.Committed()
		next.ID = upto
	}
	if next.ID > m.ID && len(m.Past.Spans) > 0 {
		next.Past = m.Past.Next(&next, SpanEnd{Last: upto, LogBytes: f.Bytes, HasOutput: f.ID != 0 || m.HasOutput()})
	}
	return &next, nil
}

// FoldLocalLog closes the log of a directory that needs no other one, and folds it. It leaves a damaged log as it is,
// and [Store.Latest] reports that. No writer may use the store meanwhile.
func (s *Store) FoldLocalLog() error {
	c := s.catalogue()
	if len(c.logs) == 0 || len(c.entries) == 0 || !c.hasLocalLog {
		return nil
	}
	s.log.Close()
	newest := c.entries[len(c.entries)-1]
	if slices.Contains(c.logs, newest.LogBase()) {
		err := s.foldAfter(newest)
		if errors.As(err, new(Damage)) && !volume.FailedIO(err) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.dropLogs(func(commitlog.Base) bool { return true })
}

// foldAfter publishes the fold of a local log, if that has a commit.
func (s *Store) foldAfter(base Info) error {
	m, err := s.loadManifest(base.ID)
	if err != nil {
		return err
	}
	files, err := s.readLog(base.LogBase())
	if err != nil {
		s.noteLogDamage(err)
		return err
	}
	if end := endOf(base.LogBase(), files); end.IsGarbled {
		WarnOfGarbledEnd(s.cfg.Logger, s.cfg.Dir, end)
	}
	upto := uint64(0)
	for _, f := range files {
		if len(f.Records) > 1 {
			upto = f.Last()
		}
	}
	if upto == 0 {
		return nil
	}

	g, err := s.Begin(context.Background(), 0)
	if err != nil {
		return err
	}
	fold, err := s.foldFiles(g, files, upto)
	if err == nil {
		m, err = m.Folded(m.Generation, fold, upto)
	}
	if err != nil {
		return err
	}
	return s.Replace(g, m)
}

// LastCommit returns the manifest that the last commit after checkpoint m would have, or m if there is none. It opens
// and locks nothing, so a flow may write to the directory meanwhile. The segments of the commits cannot be read.
func LastCommit(dir string, m *Manifest) (*Manifest, error) {
	files, err := ReadLog(dir, m, math.MaxUint64)
	if err != nil {
		return m, err
	}
	return m.AtLastCommit(files)
}

// ReadLog returns the log that checkpoint m has in a directory, at least up to a number. It opens and locks nothing.
func ReadLog(dir string, m *Manifest, upto uint64) ([]*commitlog.File, error) {
	if m.Log == nil || m.Log.InBucket {
		return nil, nil
	}
	return commitlog.ReadUpTo(volume.Disk{}, dir, m.LogBase(), upto)
}

// AtLastCommit is [LastCommit] for a log that the caller has read.
func (m *Manifest) AtLastCommit(files []*commitlog.File) (*Manifest, error) {
	fold, err := foldWith(files, math.MaxUint64, func(segment Segment, data []byte) (Ref, error) {
		return Ref{Segment: segment, Bytes: uint32(len(data))}, nil
	})
	if err != nil || len(fold.Commit.Tasks) == 0 {
		return m, err
	}
	return m.Folded(m.Generation, fold, fold.ID)
}
