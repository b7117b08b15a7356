package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
)

// ErrInterrupted marks the failure of a download to several hosts. The cause may be the loss of a node that had a
// replica, so another attempt may succeed.
var ErrInterrupted = errors.New("a host has not stored its part")

// A fetcher copies checkpoints from the bucket into the state directories of all hosts.
//
// Invariant: if the writer's store lists a fetched checkpoint, each host has its segments and the manifest. Hosts
// without a part need that, too: any may lead the next attempt, and would delete the savepoints that it does not know.
type fetcher struct {
	*Writer
	progress func(Progress)
	hasBegun bool
	fetched  []uint64                // numbers of checkpoints
	copies   map[copyID]snapshot.Ref // checkpoints share them as they did the originals
}

// A copyID identifies the copy of a segment on a host. It uses the place in the bucket, because each download has
// renamed the segment.
type copyID struct {
	host, pack string
	offset     int64
	checkpoint uint64
	bytes      uint32
}

func copyOf(host string, r *record, p part) copyID {
	return copyID{host, r.Packs[p.Pack].Name, int64(p.Offset), p.ref.Checkpoint, p.ref.Bytes}
}

func newFetcher(w *Writer, progress func(Progress)) *fetcher {
	return &fetcher{Writer: w, progress: progress, copies: map[copyID]snapshot.Ref{}}
}

// has reports whether a checkpoint need not be fetched.
func (f *fetcher) has(c snapshot.Info) bool {
	return has(f.cfg.Store, c) || slices.Contains(f.fetched, c.ID) && load(f.cfg.Store, c) != nil
}

// fetch copies the checkpoint of a record.
func (f *fetcher) fetch(ctx context.Context, r *record) error {
	if r.Manifest == nil || f.has(r.info()) {
		return nil
	}
	if err := f.bucket.checkPacks(f.found, r.Packs); err != nil {
		return err
	}
	hosts := slices.Repeat([]string{f.crew.Self}, len(r.Places))
	if len(f.crew.Others) > 0 && int64(r.Manifest.RestoredBytes()) >= spreadBytes.Get() {
		hosts = f.crew.Place(r.Manifest)
	}

	err := f.begin(ctx)
	if err == nil {
		err = f.copySegments(ctx, r, hosts)
	}
	if err == nil {
		err = f.saveManifest(ctx, r, hosts)
	}
	if err == nil {
		f.fetched = append(f.fetched, r.Manifest.ID)
		return nil
	}
	if len(f.crew.Others) > 0 && !isDamage(err) {
		err = fmt.Errorf("%w: %w", ErrInterrupted, err)
	}
	return fmt.Errorf("download checkpoint %d: %w", r.Manifest.ID, err)
}

// begin prepares the state directories, once. It frees the space of a download that was interrupted.
func (f *fetcher) begin(ctx context.Context) error {
	if f.hasBegun {
		return nil
	}
	f.hasBegun = true
	request := message.BeginDownload{Generation: f.cfg.Generation}
	for _, c := range f.cfg.Store.List() {
		request.Kept = append(request.Kept, c.ID)
	}
	return errors.Join(f.cfg.Store.Retain(ctx, nil), f.crew.tellOthers(ctx, request))
}

// copySegments brings each segment of a record to its host, unless it is there.
func (f *fetcher) copySegments(ctx context.Context, r *record, hosts []string) error {
	parts, done := map[string][]part{}, Progress{Checkpoint: r.Manifest.ID}
	for i, p := range partsOf(r) {
		if _, ok := f.copies[copyOf(hosts[i], r, p)]; !ok {
			parts[hosts[i]] = append(parts[hosts[i]], p)
			done.Total += int64(p.ref.Bytes)
		}
	}
	work := map[string][]message.GetRange{}
	for host := range parts {
		work[host] = rangesOf(r.Packs, parts[host])
	}
	f.progress(done)

	var mu sync.Mutex
	return inParallel(ctx, work, connections, func(ctx context.Context, host string, q message.GetRange) error {
		q.Owner, q.Generation = f.owner.in(ownersDir), f.cfg.Generation
		copies, err := f.crew.carry(ctx, host, q, func() ([]snapshot.Ref, error) { return f.relay(ctx, host, q) })
		if err != nil {
			return err
		}

		mu.Lock()
		defer mu.Unlock()
		for i, c := range copies {
			f.copies[copyID{host, q.Pack, q.Offsets[i], c.Checkpoint, c.Bytes}] = c
			done.Done += int64(c.Bytes)
		}
		f.progress(done)
		return nil
	})
}

// relay reads a range on the writer's host, and stores it on any host.
func (f *fetcher) relay(ctx context.Context, host string, q message.GetRange) (copies []snapshot.Ref, err error) {
	if q.Data, err = f.bucket.readRange(ctx, q); err != nil {
		return nil, err
	}
	if host == f.crew.Self {
		return f.cfg.Store.Stage(q.Generation, q.Refs, q.Data)
	}
	answer, err := f.crew.ask(ctx, host, q)
	return answer.Refs, err
}

// saveManifest gives all hosts a manifest that names the copies, the writer's host last.
func (f *fetcher) saveManifest(ctx context.Context, r *record, hosts []string) error {
	m := cloneSegments(r.Manifest)
	m.Bucket = f.bucket.url // it may have been taken before the flow had one
	for i, ref := range refsOf(m) {
		c := f.copies[copyOf(hosts[i], r, part{ref, r.Places[i]})]
		ref.Store, ref.Generation, ref.Sequence = c.Store, c.Generation, c.Sequence
	}
	if err := f.crew.tellOthers(ctx, message.SaveManifest{Manifest: m, Replace: f.cfg.Generation}); err != nil {
		return err
	}
	return f.cfg.Store.Replace(f.cfg.Generation, m)
}
