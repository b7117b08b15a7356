package remote

import (
	"cmp"
	"io"
	"slices"
	"sync"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// segmentReaders is the number of segments that are read at the same time, which hides the latency of other hosts.
const segmentReaders = 8

// windowBytes is the part of a pack that is in memory during its upload, unless one segment is larger.
var windowBytes = failpoint.NewThreshold[int64]("remote.window-bytes", 1<<20)

// A body is a pack that is read from the state directories as the store asks for it. Any goroutine may read it.
type body struct {
	refs    []*snapshot.Ref
	offsets []int64 // of each segment, and of the end
	read    func(snapshot.Ref) ([]byte, error)

	mu     chan struct{} // a mutex that may be held for long; see snapshot.slowMutex
	start  int64         // offset of the window
	window []byte
}

func newBody(refs []*snapshot.Ref, read func(snapshot.Ref) ([]byte, error)) *body {
	b := &body{refs: refs, offsets: make([]int64, 1, len(refs)+1), read: read, mu: make(chan struct{}, 1)}
	for i, r := range refs {
		b.offsets = append(b.offsets, b.offsets[i]+int64(r.Bytes))
	}
	return b
}

// ReadAt implements [io.ReaderAt].
func (b *body) ReadAt(p []byte, offset int64) (n int, err error) {
	b.mu <- struct{}{}
	defer func() { <-b.mu }()
	for n < len(p) {
		at := offset + int64(n)
		if at >= b.offsets[len(b.refs)] {
			return n, io.EOF
		}
		if at < b.start || at >= b.start+int64(len(b.window)) {
			if err := b.load(at); err != nil {
				return n, err
			}
		}
		n += copy(p[n:], b.window[at-b.start:])
	}
	return n, nil
}

// load fills the window, from the segment that has the byte at an offset.
func (b *body) load(offset int64) error {
	first, _ := slices.BinarySearch(b.offsets, offset+1)
	first--
	refs, size := cut(b.refs[first:], windowBytes.Get())
	b.start, b.window = b.offsets[first], slices.Grow(b.window[:0], int(size))

	var readers sync.WaitGroup
	errs := make([]error, segmentReaders)
	for k := range min(segmentReaders, len(refs)) {
		readers.Go(func() {
			for i := k; i < len(refs) && errs[k] == nil; i += segmentReaders {
				errs[k] = b.readInto(b.window[b.offsets[first+i]-b.start:size], refs[i])
			}
		})
	}
	readers.Wait()
	err := cmp.Or(errs...)
	if err == nil {
		b.window = b.window[:size]
	}
	return err
}

func (b *body) readInto(to []byte, r *snapshot.Ref) error {
	data, err := b.read(*r)
	if err == nil && !r.Matches(data) {
		err = snapshot.Damage{
			Checkpoint: r.Checkpoint, Path: "store " + r.Store, Step: r.Step, State: r.State, KeyGroup: r.KeyGroup,
			Err: volume.ErrChecksum,
		}
	}
	if err == nil {
		copy(to, data)
	}
	return err
}
