package remote

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Progress describes the download of one checkpoint.
type Progress struct {
	Checkpoint  uint64
	Done, Total int64 // bytes
}

// IsOutdated is [Survey.Judge] for the bucket as the claim has found it.
func (w *Writer) IsOutdated(l Local) (bool, error) { return w.found.Judge(l) }

// Download gives the store what it lacks: if it is empty or outdated, the head and the savepoints of the bucket, and in
// any case the checkpoint that the user has named. It removes checkpoints only after all downloads have succeeded. It
// reports whether the store now lacks the newest checkpoint, because that is damaged.
func (w *Writer) Download(ctx context.Context, l Local, progress func(Progress)) (skipped bool, err error) {
	s, store := w.found, w.cfg.Store
	outdated, err := s.Judge(l)
	if err != nil {
		return false, err
	}
	if id := s.Identity().ID; l.ID == "" && id != "" && id != store.ID() {
		if err := store.Adopt(id); err != nil {
			return false, err
		}
	}

	d := download{w, l, progress}
	if outdated {
		skipped, err = d.replaceState(ctx)
	}
	if err == nil && !l.IsFixed {
		err = d.fetchNamed(ctx)
	}
	if err == nil && !skipped {
		w.learnHead()
	}
	return skipped, err
}

// A download brings checkpoints from the bucket into the store.
type download struct {
	*Writer
	local    Local
	progress func(Progress)
}

// replaceState makes the head the latest checkpoint of the store.
//
// The head comes last, so a store whose download was interrupted is still outdated.
func (d download) replaceState(ctx context.Context) (skipped bool, err error) {
	s := d.found
	if s.head == nil {
		return false, operator.Permanent(s.explainDamage(s.damage))
	}
	if err := d.fetchSavepoints(ctx); err != nil {
		return false, err
	}
	if s.damage != nil || s.head.Behind {
		if err := d.skipNumbers(); err != nil {
			return false, err
		}
	}

	if err = s.damage; err == nil {
		err = d.fetch(ctx, s.head)
	}
	switch skipped = isDamage(err); {
	case skipped && !s.maySkipHead(d.local):
		return false, operator.Permanent(s.explainDamage(err))
	case skipped:
		d.bucket.log.Error("skipping damaged checkpoint", "checkpoint", s.newest.Number, "damage", err)
		if err = d.fetchNamed(ctx); err == nil {
			err = d.skipNumbers()
		}
	}
	if err != nil {
		return false, err
	}
	return skipped, d.dropOthers()
}

// skipNumbers keeps the job from using a number again whose output may be committed.
func (d download) skipNumbers() error {
	return d.cfg.Store.SkipNumbers(d.cfg.Generation, d.found.newest.Number)
}

func (d download) fetchSavepoints(ctx context.Context) error {
	s := d.found
	for _, k := range s.head.Keeps {
		switch {
		case !k.Version.Savepoint || isSame(k.Info, s.head.info()) && s.damage == nil: // it comes as the head
			continue
		case !slices.Contains(s.records, k.Version):
			d.bucket.log.Warn("a savepoint has been deleted from the bucket", "checkpoint", k.Info.ID, "url", s.url)
			continue
		}
		if err := d.fetchKept(ctx, k); isDamage(err) {
			return operator.Permanent(fmt.Errorf("savepoint %d is damaged: %w; restore the object or, to go on "+
				"without the savepoint, delete %s/%s", k.Info.ID, err, s.url, k.Version))
		} else if err != nil {
			return err
		}
	}
	return nil
}

// fetchNamed downloads the checkpoint that the user has named, if only the bucket has it.
func (d download) fetchNamed(ctx context.Context) error {
	from := d.local.From
	k, ok := d.found.find(from)
	if !ok {
		return nil
	}
	err := d.fetchKept(ctx, k)
	if isDamage(err) {
		return d.found.explainNamed(from, err)
	}
	return err
}

// dropOthers deletes the local checkpoints that do not lead to the head. Earlier savepoints stay.
func (d download) dropOthers() error {
	all := d.found.kept()
	for _, c := range d.cfg.Store.List() {
		isKept := slices.ContainsFunc(all, func(k kept) bool { return isSame(k.Info, c) })
		if isKept || d.found.isEarlierSavepoint(c) {
			continue
		}
		if err := d.cfg.Store.Delete(c.ID, true); err != nil {
			return err
		}
	}
	return nil
}

func (s *Survey) isEarlierSavepoint(c snapshot.Info) bool {
	return c.Kind == snapshot.Savepoint && c.ID < s.newest.Number
}

// has reports whether a store, which may be nil, has a checkpoint whole and in its own directory.
func has(store *snapshot.Store, c snapshot.Info) bool {
	if store == nil {
		return false
	}
	m, err := store.Load(c.ID)
	isElsewhere := func(id string) bool { return id != store.ID() }
	return err == nil && isSame(m.Info, c) && (m.Kind == c.Kind || c.Kind == snapshot.Checkpoint) &&
		!slices.ContainsFunc(m.Stores(), isElsewhere)
}

func (d download) fetchKept(ctx context.Context, k kept) error {
	if has(d.cfg.Store, k.Info) {
		return nil
	}
	r, err := d.bucket.readRecord(ctx, k.Version)
	if err != nil {
		return err
	}
	return d.fetch(ctx, r)
}

// fetch copies the checkpoint of a record into the store. It reads each pack with one request.
func (d download) fetch(ctx context.Context, r *record) error {
	if r.Manifest == nil || has(d.cfg.Store, r.info()) {
		return nil
	}
	if err := d.bucket.checkPacks(d.found, r.Packs); err != nil {
		return err
	}
	m := cloneSegments(r.Manifest)
	m.Bucket = d.bucket.url // it may have been taken before the flow had one
	parts := partsOf(m, r)
	refs, done := make([]*snapshot.Ref, len(parts)), Progress{Checkpoint: m.ID}
	for i, p := range parts {
		refs[i] = p.ref
		done.Total += p.size
	}
	d.progress(done)

	// The bucket is read ahead, so that the network and the disk work at the same time.
	ctx, cancel := context.WithCancelCause(ctx)
	segments := make(chan []byte, readAhead)
	go func() {
		defer close(segments)
		if err := d.readPacks(ctx, r.Packs, parts, segments); err != nil {
			cancel(err)
		}
	}()
	defer func() {
		cancel(nil)
		for range segments { // until the goroutine has ended
		}
	}()
	return d.cfg.Store.FetchRefs(ctx, d.cfg.Generation, m, refs, func(snapshot.Ref) ([]byte, error) {
		data := <-segments
		done.Done += int64(len(data))
		d.progress(done)
		return data, context.Cause(ctx)
	})
}

// checkPacks returns the damage of a pack that the survey has not found whole.
func (b *Bucket) checkPacks(s *Survey, packs []pack) error {
	for _, p := range packs {
		if o, ok := s.packs[p.Name]; !ok {
			return b.damage(p.Name, errors.New("the object is missing"))
		} else if o.Size != p.Size {
			return b.damage(p.Name, fmt.Errorf("it has %d bytes, and had %d", o.Size, p.Size))
		}
	}
	return nil
}

// readAhead is the number of segments that wait between the network and the disk.
const readAhead = 8

// cloneSegments returns a manifest whose segments can be renamed without a change of m.
func cloneSegments(m *snapshot.Manifest) *snapshot.Manifest {
	c := *m
	c.Tasks = slices.Clone(m.Tasks)
	for i := range c.Tasks {
		t := &c.Tasks[i]
		t.States = slices.Clone(t.States)
		for j := range t.States {
			t.States[j].Segments = slices.Clone(t.States[j].Segments)
		}
	}
	return &c
}

// A part is a segment to download.
type part struct {
	ref    *snapshot.Ref // the store renames it meanwhile
	stored *snapshot.Ref
	pack   uint32
	offset int64
	size   int64
}

// partsOf returns the segments of m, a copy of the record's manifest, in the order in which the packs have them.
func partsOf(m *snapshot.Manifest, r *record) (parts []part) {
	stored := refsOf(r.Manifest)
	for i, ref := range refsOf(m) {
		parts = append(parts, part{ref, stored[i], r.Places[i].Pack, int64(r.Places[i].Offset), int64(ref.Bytes)})
	}
	slices.SortFunc(parts, func(a, b part) int {
		return cmp.Or(cmp.Compare(a.pack, b.pack), cmp.Compare(a.offset, b.offset), cmp.Compare(a.size, b.size))
	})
	return parts
}

// readPacks sends the bytes of all parts. A request that fails is repeated from the first part that is missing.
func (d download) readPacks(ctx context.Context, packs []pack, parts []part, to chan<- []byte) error {
	for len(parts) > 0 {
		n := 1
		for n < len(parts) && parts[n].pack == parts[0].pack && parts[n].offset >= parts[n-1].offset+parts[n-1].size {
			n++
		}
		name, left := packs[parts[0].pack].Name, parts[:n]
		parts = parts[n:]

		end := left[n-1].offset + left[n-1].size
		span := func() (int64, int64) { return left[0].offset, end - left[0].offset }
		if err := d.bucket.get(ctx, name, span, func(body io.Reader) error {
			return d.readParts(ctx, name, bufio.NewReaderSize(body, 256<<10), &left, to)
		}); err != nil {
			return err
		}
	}
	return nil
}

// readParts sends the parts that a body has, which begins with the first one, and removes them from the list.
func (d download) readParts(
	ctx context.Context, name string, body *bufio.Reader, left *[]part, to chan<- []byte,
) error {
	for at := (*left)[0].offset; len(*left) > 0; *left = (*left)[1:] {
		p := (*left)[0]
		data := make([]byte, p.size)
		_, err := body.Discard(int(p.offset - at))
		if err == nil {
			_, err = io.ReadFull(body, data)
		}
		if err != nil {
			return err
		}
		if !p.stored.Matches(data) {
			return finalError{d.bucket.damage(name, volume.ErrChecksum)}
		}
		select {
		case to <- data:
			at = p.offset + p.size
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
