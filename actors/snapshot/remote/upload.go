package remote

import (
	"context"
	"fmt"
	"io"
	"sync"

	"github.com/oklog/ulid/v2"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
)

// putSegments uploads the segments of a checkpoint that the bucket lacks.
func (w *Writer) putSegments(ctx context.Context, m *snapshot.Manifest) error {
	shares, err := w.divide(ctx, m, w.index.missing(refsOf(m)))
	if err == nil {
		err = w.putShares(ctx, m, shares)
	}
	if err != nil {
		return fmt.Errorf("upload checkpoint %d: %w", m.ID, err)
	}
	return nil
}

// divide returns segments by the host that is to upload them.
func (w *Writer) divide(
	ctx context.Context, m *snapshot.Manifest, refs []*snapshot.Ref,
) (shares map[string][]*snapshot.Ref, err error) {
	if w.crew.Holder == nil || sizeOf(refs) < spreadBytes.Get() {
		return map[string][]*snapshot.Ref{w.crew.Self: refs}, nil
	}
	shares = map[string][]*snapshot.Ref{}
	for _, r := range refs {
		host, err := w.crew.Holder(ctx, m, r.Store)
		if err != nil {
			return nil, err
		}
		shares[host] = append(shares[host], r)
	}
	return shares, nil
}

// An upload is a pack that is yet to be written.
type upload struct {
	pack *pack
	refs []*snapshot.Ref
}

// putShares lets all hosts upload at the same time. After an error the index has the packs that have arrived.
func (w *Writer) putShares(ctx context.Context, m *snapshot.Manifest, shares map[string][]*snapshot.Ref) error {
	work := map[string][]upload{}
	for host, left := range shares {
		for len(left) > 0 {
			refs, size := cut(left, packBytes.Get())
			p := &pack{stamp{w.owner.generation, ulid.Make().String()}.in(packsDir), size}
			w.known[p.Name] = true // a request that fails may have written it
			work[host], left = append(work[host], upload{p, refs}), left[len(refs):]
		}
	}

	var mu sync.Mutex
	read := func(ctx context.Context, r snapshot.Ref) ([]byte, error) { return w.cfg.Read(ctx, m, r) }
	return inParallel(ctx, work, 1, func(ctx context.Context, host string, u upload) error {
		request := message.PutPack{Owner: w.owner.in(ownersDir), Pack: u.pack.Name, Refs: valuesOf(u.refs)}
		if _, err := w.crew.carry(ctx, host, request, func() ([]snapshot.Ref, error) {
			return nil, w.bucket.putPack(ctx, request, read)
		}); err != nil {
			return err
		}

		w.bucket.guard.replace(nil, u.pack.Name) // a courier has no guard
		mu.Lock()
		defer mu.Unlock()
		offset := uint32(0)
		for _, r := range u.refs {
			w.index[idOf(r)] = location{u.pack, offset}
			offset += r.Bytes
		}
		return nil
	})
}

// putPack writes a pack. Calls of read overlap.
func (b *Bucket) putPack(
	ctx context.Context, p message.PutPack, read func(context.Context, snapshot.Ref) ([]byte, error),
) error {
	refs := make([]*snapshot.Ref, len(p.Refs))
	for i := range refs {
		refs[i] = &p.Refs[i]
	}
	return b.putFrom(ctx, p.Pack, sizeOf(refs), func(ctx context.Context) io.ReaderAt {
		return newBody(refs, func(r snapshot.Ref) ([]byte, error) { return read(ctx, r) })
	})
}
