package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// auditPeriod is the time after which a writer looks whether its packs still exist. A lifecycle rule deletes the oldest
// objects first, and those may hold state that has not changed since.
var auditPeriod = failpoint.NewThreshold("remote.audit-period", time.Hour)

// A Writer owns a bucket during one attempt of a job. One goroutine at a time may use it, and any may call Append
// and Collect.
type Writer struct {
	bucket *Bucket
	crew   *crew
	cfg    Config
	owner  stamp
	found  *Survey // at the claim

	head     *record // nil until the writer knows which local segments the bucket has
	kept     []kept  // with the head, in the order of numbers
	index    index
	known    map[string]bool // the objects that the writer may delete once the head does not keep them
	sequence uint64
	listed   time.Time       // when the packs were last listed
	skipped  []snapshot.Info // savepoints that cannot be read

	mu      sync.Mutex
	garbage []string
	entries []entryName // of logs, until they are garbage
}

// learnHead lets later checkpoints build on the segments of the head that the claim has found.
func (w *Writer) learnHead() {
	s := w.found
	if s.head == nil || s.damage != nil {
		return
	}
	w.head = s.head
	w.index.learn(s.head, s.head.Manifest, s.packs)
	if m, err := w.cfg.Store.Load(s.head.info().ID); err == nil && isSame(m.Info, s.head.info()) {
		w.index.learn(s.head, m, s.packs)
	}
}

// IsBehind reports whether the head is marked as behind.
func (w *Writer) IsBehind() bool { return w.head != nil && w.head.Behind }

// Covers reports whether the head has the state, the positions and the open output of a checkpoint, which may be nil,
// and the bucket has the savepoints of the store. If the head is not behind, neither of the two may have output to
// commit: m's would be missing, and the head's could be committed again when the service has forgotten it.
func (w *Writer) Covers(m *snapshot.Manifest) bool {
	if w.head == nil || !w.head.Behind && (m.HasOutput() || w.head.Manifest.HasOutput()) {
		return false
	}
	add, drop := w.compareSavepoints()
	return len(add)+len(drop) == 0 && isAsFar(w.head.Manifest, m)
}

// Prepare uploads the segments of a checkpoint. It makes at least one request, so that a caller who waits for an absent
// bucket does so here, where it can still give the checkpoint up.
func (w *Writer) Prepare(ctx context.Context, m *snapshot.Manifest) error {
	if err := w.Audit(ctx); err != nil {
		return err
	}
	refs := refsOf(m)
	w.index.evacuate(refs)
	if len(w.index.missing(refs)) == 0 {
		return w.checkOwner(ctx)
	}
	return w.putSegments(ctx, m)
}

// Audit forgets the packs that are gone or archived, and the records that need them. It learns of packs that
// have arrived after their upload was given up. It asks the bucket once an hour.
func (w *Writer) Audit(ctx context.Context) error {
	if time.Since(w.listed) < auditPeriod.Get() {
		return nil
	}
	if err := w.checkOwner(ctx); err != nil { // that object is older than the head
		return err
	}
	packs, err := w.bucket.listPacks(ctx)
	if err != nil {
		return err
	}
	w.listed = time.Now()
	for name := range packs {
		if s, _ := parseStamp(packsDir, name); s.generation <= w.owner.generation {
			w.known[name] = true
		}
	}
	now, before := Survey{packs: packs}, len(w.kept)
	maps.DeleteFunc(w.index, func(_ segmentID, at location) bool { return !packs.has(*at.pack) })
	w.kept = slices.DeleteFunc(w.kept, func(k kept) bool { return !now.hasPacks(k) })
	if len(w.kept) < before {
		w.bucket.log.Warn("uploading state again", "url", w.bucket.url, "why", w.bucket.vanished())
		w.head = nil
	}
	return nil
}

// AuditNext makes the next audit ask the bucket, whenever the last one was.
func (w *Writer) AuditNext() { w.listed = time.Time{} }

// Publish makes a durable checkpoint the head, or for nil the beginning of the flow. It uploads what Prepare has not,
// and gives the bucket the savepoints of the store. If it returns nil, sinks may commit the checkpoint.
func (w *Writer) Publish(ctx context.Context, m *snapshot.Manifest) error {
	if m != nil && w.head != nil && isSame(w.head.info(), m.Info) && !w.head.Manifest.HasOutput() {
		m = m.Committed() // the bucket knows more than the store
	}
	return w.publish(ctx, m, false)
}

// MarkCommitted drops the transactions of the head, if it has any. The head is m, and sinks have committed it.
func (w *Writer) MarkCommitted(ctx context.Context, m *snapshot.Manifest) error {
	if w.head == nil || !w.head.Manifest.HasOutput() {
		return nil
	}
	return w.publish(ctx, m.Committed(), false)
}

// PublishBehind is Publish for a checkpoint that is committed. Sinks may then commit later ones that the bucket lacks.
func (w *Writer) PublishBehind(ctx context.Context, m *snapshot.Manifest) error {
	if err := w.Audit(ctx); err != nil {
		return err
	}
	w.index.evacuate(refsOf(m))
	return w.publish(ctx, m.Committed(), true)
}

func (w *Writer) publish(ctx context.Context, m *snapshot.Manifest, behind bool) error {
	if err := w.putSegments(ctx, m); err != nil {
		return err
	}
	if err := w.mirrorSavepoints(ctx); err != nil {
		return err
	}

	r := w.newRecord(m, false)
	r.Behind, r.Keeps = behind, retain(w.kept, r.Version.Number, w.cfg.Retain-1, r.past())
	if err := w.putRecord(ctx, r); err != nil {
		return err
	}
	if err := w.checkOwner(ctx); err != nil {
		return err
	}
	w.head, w.kept, w.index = r, append(slices.Clone(r.Keeps), r.summary()), w.index.only(refsOf(m))
	w.findGarbage()
	return nil
}

// retain returns the savepoints, and of the checkpoints before a number the latest n and any in a past.
func retain(all []kept, before uint64, n int, past snapshot.Past) (keeps []kept) {
	for _, k := range slices.Backward(all) {
		switch v := k.Version; {
		case v.Savepoint:
			keeps = append(keeps, k)
		case (n > 0 || past.HasCheckpoint(v.Number)) && 0 < v.Number && v.Number < before:
			keeps = append(keeps, k)
			n--
		}
	}
	slices.SortFunc(keeps, func(a, b kept) int { return cmp.Compare(a.Version.Number, b.Version.Number) })
	return keeps
}

// newRecord returns the next record of the writer. The bucket has the segments of the checkpoint.
func (w *Writer) newRecord(m *snapshot.Manifest, isSavepoint bool) *record {
	w.sequence++
	r := &record{Identity: w.cfg.Identity, Manifest: m}
	r.Identity.ID = cmp.Or(r.Identity.ID, w.cfg.Store.ID())
	r.Version = version{isSavepoint, w.owner.generation, r.info().ID, w.sequence}
	r.Packs, r.Places = w.index.locate(refsOf(m))
	return r
}

func (w *Writer) putRecord(ctx context.Context, r *record) error {
	data, err := snapshot.EncodeRecord(r)
	if err != nil {
		return err
	}
	w.known[r.Version.String()] = true
	return w.bucket.put(ctx, r.Version.String(), data)
}

func (w *Writer) checkOwner(ctx context.Context) error {
	owners, err := w.bucket.listOwners(ctx)
	if err != nil {
		return err
	}
	return w.bucket.checkOwner(w.owner, owners)
}

// compareSavepoints returns the savepoints that only the store has, and those that only the bucket has.
func (w *Writer) compareSavepoints() (add, drop []snapshot.Info) {
	equals := func(a snapshot.Info) func(snapshot.Info) bool {
		return func(b snapshot.Info) bool { return isSame(a, b) && a.Kind == b.Kind && a.Label == b.Label }
	}
	var stored []snapshot.Info
	local := w.cfg.Store.List()
	for _, k := range w.kept {
		if !k.Version.Savepoint {
			continue
		}
		stored = append(stored, k.Info)
		if !slices.ContainsFunc(local, equals(k.Info)) {
			drop = append(drop, k.Info)
		}
	}
	for _, c := range local {
		if c.Kind == snapshot.Savepoint && !slices.ContainsFunc(slices.Concat(stored, w.skipped), equals(c)) {
			add = append(add, c)
		}
	}
	return add, drop
}

// mirrorSavepoints uploads the new savepoints of the store, and forgets those that it has deleted.
func (w *Writer) mirrorSavepoints(ctx context.Context) error {
	add, drop := w.compareSavepoints()
	w.kept = slices.DeleteFunc(w.kept, func(k kept) bool {
		return k.Version.Savepoint && slices.Contains(drop, k.Info)
	})
	for _, c := range add {
		m, err := w.cfg.Store.Load(c.ID)
		if err == nil {
			err = w.putSegments(ctx, m)
		}
		if isDamage(err) || errors.Is(err, snapshot.ErrNotFound) {
			w.bucket.log.Error("a savepoint cannot be read, so "+w.bucket.words.Name+" lacks it",
				"checkpoint", c.ID, "err", err)
			w.skipped = append(w.skipped, c)
			continue
		}
		if err != nil {
			return err
		}
		r := w.newRecord(m, true)
		if err := w.putRecord(ctx, r); err != nil {
			return err
		}
		w.kept = append(w.kept, r.summary())
	}
	return nil
}

// findGarbage hands the objects that the head does not keep to Collect.
func (w *Writer) findGarbage() {
	needed, size := map[string]bool{}, int64(0)
	for _, k := range w.kept {
		needed[k.Version.String()] = true
		for _, p := range k.Packs {
			if !needed[p.Name] {
				needed[p.Name], size = true, size+p.Size
			}
		}
	}
	w.bucket.update(func() { w.bucket.status.Checkpoint, w.bucket.status.Size = w.head.Version.Number, size })

	w.mu.Lock()
	defer w.mu.Unlock()
	for name := range w.known {
		if !needed[name] {
			w.garbage = append(w.garbage, name)
		}
	}
	w.known = needed
	w.cutLog()
}

// Collect deletes the objects that no kept checkpoint needs. It tries once; after an error the next call tries again.
func (w *Writer) Collect(ctx context.Context) error {
	w.mu.Lock()
	names := w.garbage
	w.garbage = nil
	w.mu.Unlock()

	slices.Sort(names)
	for len(names) > 0 {
		n := min(deleteBatch, len(names))
		remove := func(ctx context.Context, _ func()) error { return w.bucket.guard.Delete(ctx, names[:n]) }
		if err := w.bucket.try(ctx, remove, func() {}); err != nil {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.garbage = append(w.garbage, names...)
			return fmt.Errorf("delete old checkpoints in %s: %w", w.bucket.url, err)
		}
		names = names[n:]
	}
	return nil
}
