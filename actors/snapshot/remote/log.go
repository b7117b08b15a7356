package remote

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/klauspost/compress/s2"

	"github.com/flyball-stream/flyball/actors/internal/commitlog"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// The commit log
//
// A store with cheap writes also takes the commits between checkpoints, one object for each record of the log. The
// state directory then has no log.
//
// Invariant: the head and the records after it have every commit that a sink or a sender has been told of.
//
// A record is fenced like a head: its writer puts it and then lists the owners, and a new writer lists the records
// after it has put its owner object. So the new writer sees the record, or the old one does not commit it.
//
// In the second case the record may arrive at any later time, when its transactions have been aborted. Therefore the
// first head of a new writer never has a log, even if there was nothing to fold.

// ErrNoLog reports that a bucket has never had the log of a checkpoint, or has lost it.
var ErrNoLog = errors.New("the store of -copies-url does not have them")

// ErrHole is the damage of a log that lacks an entry. In a [blob.Fallible] store the log ends there: a writer that had
// no [Guard] may have appended behind the entries that a failover had taken.
var ErrHole = errors.New("follows this entry of the log, which is missing")

// IsCheap reports whether a store declares that it takes hundreds of small writes in a second.
func IsCheap(s blob.Store) bool {
	c, ok := s.(operator.CommitCoster)
	return ok && c.CommitCost() == operator.Cheap
}

// An entry is the content of an object in log/. It is stored as Base, Previous and ID in eight bytes each, the data
// compressed by S2, and a checksum.
type entry struct {
	commitlog.Record
	Base     uint64 // the latest checkpoint whose barrier precedes it
	Previous uint64 // ID of the record before, or the base of the log's first one
}

const entryHeadBytes = 24

func (e entry) encode() []byte {
	var b []byte
	for _, n := range []uint64{e.Base, e.Previous, e.ID} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	//lint:ignore SA1019 records have the same compression
	return volume.AppendChecksum(append(b, s2.Encode(nil, e.Data)...))
}

func (e *entry) decode(b []byte, name entryName) (err error) {
	if b, err = volume.CutChecksum(b); err != nil {
		return err
	}
	le := binary.LittleEndian
	if len(b) < entryHeadBytes || le.Uint64(b[16:]) != name.id {
		return errMisnamed
	}
	e.Base, e.Previous, e.ID = le.Uint64(b), le.Uint64(b[8:]), name.id
	e.Data, err = s2.Decode(nil, b[entryHeadBytes:])
	return err
}

// Append adds an entry to the log. If it returns nil, sinks may commit it. It may overlap the other methods.
func (w *Writer) Append(ctx context.Context, e snapshot.LogEntry) error {
	r, err := w.cfg.Store.LogRecord(e)
	if err != nil {
		return err
	}
	name := entryName{w.owner.generation, e.ID}
	w.mu.Lock()
	w.entries = append(w.entries, name)
	w.mu.Unlock()

	if err := w.bucket.put(ctx, name.String(), entry{r, e.Base.Checkpoint, e.Previous}.encode()); err != nil {
		return err
	}
	return w.checkOwner(ctx)
}

// ReadLog returns the log after the checkpoint from which the writer resumes. The caller has not published it yet. The
// error is a [snapshot.Damage] or [ErrNoLog] if commits are lost. With [ErrHole] it returns the commits before that.
func (w *Writer) ReadLog(ctx context.Context, base snapshot.Info) ([]*commitlog.File, error) {
	if w.found.newest.Generation != base.Generation {
		return nil, ErrNoLog
	}
	files, err := w.bucket.readLog(ctx, base, w.found.entries)
	if isDamage(err) {
		if fenced := w.checkOwner(ctx); fenced != nil { // a later writer has collected the log
			return nil, fenced
		}
	}
	return files, err
}

// LastCommit is [snapshot.LastCommit] for the head of a survey, which may be nil. It does not claim the bucket, and
// returns the head if a running flow cuts the log meanwhile.
func (b *Bucket) LastCommit(ctx context.Context, s *Survey) (*snapshot.Manifest, error) {
	if s.head == nil {
		return nil, s.damage
	}
	return b.LastCommitAfter(ctx, s.head.Manifest)
}

// LastCommitAfter is [Bucket.LastCommit] for any checkpoint from which a start would resume, or for nil. With
// [ErrHole] it returns the last commit before the hole.
func (b *Bucket) LastCommitAfter(ctx context.Context, m *snapshot.Manifest) (*snapshot.Manifest, error) {
	files, err := b.PeekLog(ctx, m, math.MaxUint64)
	if files == nil {
		return m, err
	}
	last, unfolded := m.AtLastCommit(files)
	return last, cmp.Or(unfolded, err)
}

// PeekLog reads the log after a checkpoint up to a number, without a claim. It returns nil if a running flow has cut
// the log.
func (b *Bucket) PeekLog(ctx context.Context, m *snapshot.Manifest, upto uint64) ([]*commitlog.File, error) {
	if !m.HasLogInBucket() {
		return nil, nil
	}
	names, err := b.listEntries(ctx)
	if err != nil {
		return nil, err
	}
	files, err := b.readLog(ctx, m.Info, slices.DeleteFunc(names, func(n entryName) bool { return n.id > upto }))
	if !isDamage(err) {
		return files, err
	}
	if now, again := b.Survey(ctx); again == nil && (now.newest.Number > m.ID || now.newest.Generation > m.Generation) {
		return nil, nil
	}
	return files, blame(err, m.ID)
}

// findCommit returns the log of the head up to a commit, or nil if no commit after the head has the number.
func (b *Bucket) findCommit(ctx context.Context, s *Survey, number uint64) ([]*commitlog.File, error) {
	if _, isKept := s.find(number); isKept || !s.hasIntactHead() {
		return nil, nil
	}
	files, err := b.PeekLog(ctx, s.head.Manifest, number)
	if err != nil || len(files) == 0 {
		return nil, err
	}
	if last := files[len(files)-1]; last.Last() != number || len(last.Records) == 1 { // the first one is a marker
		return nil, nil
	}
	return files, nil
}

// readLog reads the log after a checkpoint, given the entries of all logs.
func (b *Bucket) readLog(ctx context.Context, base snapshot.Info, names []entryName) ([]*commitlog.File, error) {
	var entries []*entry
	for _, name := range names {
		if name.generation == base.Generation && name.id > base.ID {
			entries = append(entries, &entry{Record: commitlog.Record{ID: name.id}})
		}
	}
	read := func(ctx context.Context, _ string, e *entry) error {
		return b.readEntry(ctx, entryName{base.Generation, e.ID}, e)
	}
	if err := inParallel(ctx, map[string][]*entry{"": entries}, connections, read); err != nil {
		return nil, err
	}
	return b.chain(base, entries)
}

func (b *Bucket) readEntry(ctx context.Context, name entryName, e *entry) error {
	data, err := b.readAll(ctx, name.String())
	if err != nil {
		return err
	}
	if err := e.decode(data, name); err != nil {
		return b.damage(name.String(), err)
	}
	return nil
}

// chain groups ascending entries by their bases, and checks that none is missing between them.
func (b *Bucket) chain(base snapshot.Info, entries []*entry) (files []*commitlog.File, _ error) {
	last := base.ID
	for _, e := range entries {
		if e.Previous != last || files == nil && e.Base != last {
			return files, b.damage(entryName{base.Generation, e.Previous}.String(),
				fmt.Errorf("commit %d %w", e.ID, ErrHole))
		}
		if e.Base == last {
			files = append(files, &commitlog.File{Base: commitlog.Base{
				Generation: uint64(base.Generation), Checkpoint: last,
			}})
		}
		f := files[len(files)-1]
		f.Records, last = append(f.Records, e.Record), e.ID
	}
	return files, nil
}

// listEntries returns the names of the entries of all logs, the oldest first.
func (b *Bucket) listEntries(ctx context.Context) (names []entryName, err error) {
	objects, err := b.list(ctx, logDir)
	for _, o := range objects {
		if name, ok := parseEntryName(o.Name); ok {
			names = append(names, name)
		}
	}
	slices.SortFunc(names, entryName.compare)
	return names, err
}

// cutLog hands the entries before the head to Collect, unless its past names them. The caller holds mu.
func (w *Writer) cutLog() {
	head, past := entryName{w.owner.generation, w.head.Version.Number}, w.head.past()
	w.entries = slices.DeleteFunc(w.entries, func(n entryName) bool {
		isCut := n.compare(head) <= 0 && !past.HasRecord(n.id)
		if isCut {
			w.garbage = append(w.garbage, n.String())
		}
		return isCut
	})
}
