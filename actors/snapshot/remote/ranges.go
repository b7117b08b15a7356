package remote

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// rangeBytes limits the segments of one request, unless it has only one. They are in memory together.
var rangeBytes = failpoint.NewThreshold[int64]("remote.range-bytes", 8<<20)

// gapBytes is the most that a request reads between two segments that it needs.
var gapBytes = failpoint.NewThreshold[int64]("remote.gap-bytes", 256<<10)

// A part is a segment to download.
type part struct {
	ref *snapshot.Ref
	place
}

// partsOf returns the segments of a record, in the order of its manifest.
func partsOf(r *record) (parts []part) {
	for i, ref := range refsOf(r.Manifest) {
		parts = append(parts, part{ref, r.Places[i]})
	}
	return parts
}

// rangesOf sorts parts, and returns the requests that read them.
func rangesOf(packs []pack, parts []part) (all []message.GetRange) {
	slices.SortFunc(parts, func(a, b part) int {
		return cmp.Or(cmp.Compare(a.Pack, b.Pack), cmp.Compare(a.Offset, b.Offset), cmp.Compare(a.ref.Bytes, b.ref.Bytes))
	})
	var end, size int64 // of the last range
	for i, p := range parts {
		at, n := int64(p.Offset), int64(p.ref.Bytes)
		if i == 0 || p.Pack != parts[i-1].Pack || at < end || at > end+gapBytes.Get() ||
			size+n > rangeBytes.Get() {
			all, size = append(all, message.GetRange{Pack: packs[p.Pack].Name}), 0
		}
		last := &all[len(all)-1]
		last.Refs, last.Offsets = append(last.Refs, *p.ref), append(last.Offsets, at)
		end, size = at+n, size+n
	}
	return all
}

// readRange returns the segments of a range, whose checksums are right. A request that fails is repeated from the first
// segment that is missing.
func (b *Bucket) readRange(ctx context.Context, r message.GetRange) (segments [][]byte, err error) {
	last := len(r.Refs) - 1
	span := func() (offset, n int64) {
		offset = r.Offsets[len(segments)]
		return offset, r.Offsets[last] + int64(r.Refs[last].Bytes) - offset
	}
	err = b.get(ctx, r.Pack, span, func(body io.Reader) error {
		at, n := span()
		in := bufio.NewReaderSize(body, int(min(n, gapBytes.Get())))
		for i := len(segments); i <= last; i++ {
			data := make([]byte, r.Refs[i].Bytes)
			_, err := in.Discard(int(r.Offsets[i] - at))
			if err == nil {
				_, err = io.ReadFull(in, data)
			}
			if err != nil {
				return err
			}
			if !r.Refs[i].Matches(data) {
				return finalError{b.damage(r.Pack, volume.ErrChecksum)}
			}
			segments, at = append(segments, data), r.Offsets[i]+int64(len(data))
		}
		return nil
	})
	return segments, err
}
