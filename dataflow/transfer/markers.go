package transfer

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"os"
	"path"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/transfer/internal/journal"
	"github.com/flyball-stream/flyball/dataflow/transfer/internal/manifest"
	"github.com/flyball-stream/flyball/dataflow/transfer/internal/scan"
)

// Markers names the files that announce a complete directory, such as CopyComplete.txt or _SUCCESS. A marker arrives
// only after the other files in and below its directory. See [Include] for the patterns, which here must match the file
// itself. A marker is sent even if its name is hidden or not included, unless it is excluded.
//
// The source holds a marker until the files that were there with it are quiet and readable; see [WhenHeld]. It then
// sends the marker with a manifest of their versions; see [Chunk.ManifestParts]. [WriteDirectory] and [Files] hold the
// marker until they have stored these versions or later ones; see [WhenPending]. If one of them is lost, the marker
// stays held until that file is sent again, or until a later version of the marker does not name it.
//
// A marker does not wait for files that have been removed before it, nor for files that the options of the source or
// [Select] leave out. It does wait for markers below it, and for older ones in its directory. Each version of a marker
// has a whole manifest, with about 50 bytes and the path for each file. So markers do not suit a directory that has
// one for each file.
func Markers(patterns ...string) dataflow.ReadOption[Chunk] {
	return option("Markers", func(d *directory) error {
		return errors.Join(d.cfg.Names.Markers(patterns...), d.checkMarkers())
	})
}

// checkMarkers returns an error if the chunks of the source cannot have manifests.
func (d *directory) checkMarkers() error {
	if d.hashFirst && d.cfg.Names.HasMarkers() {
		return errors.New("the format of OpenMSIStream cannot hold a marker back; leave out Markers or HashFirst")
	}
	return nil
}

// WhenHeld calls a function with the markers that the source holds, sorted by path: after the first listing of the
// directory, and whenever they change. The source lists nothing during a call. If the function returns an error, that
// is logged, and the next listing calls it again.
func WhenHeld(f func(context.Context, []Pending) error) dataflow.ReadOption[Chunk] {
	return option("WhenHeld", func(d *directory) error {
		if f == nil {
			return errors.New("the function is nil")
		}
		d.cfg.Report = func(ctx context.Context, held []scan.Held) error {
			var pending []Pending
			for _, h := range held {
				first := h.Awaited[:min(len(h.Awaited), maxFirstAwaited)]
				pending = append(pending, Pending{
					Path: h.Path, Size: h.Size, IsHeld: true, Awaited: len(h.Awaited),
					FirstAwaited: append([]string(nil), first...),
				})
			}
			return f(ctx, pending)
		}
		return nil
	})
}

// An openManifest is the manifest of the marker that a sender is sending. The zero value is for other files.
type openManifest struct {
	file  *os.File
	size  int64
	parts int
}

// openManifest opens the manifest of the sender's entry, if it has one. A marker has none if it entered the journal
// before it counted as a marker, or if the flow has gone back to an old checkpoint. It then needs a new version.
func (s *sender) openManifest() (m openManifest, err error) {
	m.file, err = s.scanner.Manifests.Open(s.entry.ManifestID())
	switch {
	case err != nil:
		return m, err
	case m.file == nil && (s.at.Parts > 0 || s.scanner.Names.IsMarker(s.entry.Path)):
		return m, errChanged
	case m.file == nil:
		return m, nil
	case s.source.hashFirst: // the options have changed
		return openManifest{}, errors.Join(errChanged, m.file.Close())
	}
	if m.size, err = m.file.Seek(0, io.SeekEnd); err != nil {
		return openManifest{}, errors.Join(err, m.file.Close())
	}
	m.parts = manifest.Parts(m.size)
	return m, nil
}

// readPart reads the next part of the open manifest.
func (s *sender) readPart() (Chunk, error) {
	c := emptyChunk(s.entry, firstPart-s.at.Parts)
	c.ManifestParts, c.Offset = s.manifest.parts, int64(s.at.Parts)*manifest.PartSize
	data := make([]byte, min(manifest.PartSize, s.manifest.size-c.Offset))
	_, err := s.manifest.file.ReadAt(data, c.Offset)
	c.setPart(data)
	s.at.Parts++
	return c, err
}

// setPart sets the data of a chunk that is a part of a manifest.
func (k *Chunk) setPart(data []byte) {
	sum := sha256.Sum256(data)
	k.Data, k.Hash = data, sum[:]
}

// selectPart removes the files that a receiver does not select from a part of a manifest. A damaged part stays as it
// is, so that the assembler refuses it.
func (k *Chunk) selectPart(selects func(path string) bool) {
	if checkPart(k) != nil {
		return
	}
	dir, _ := path.Split(k.Path)
	k.setPart(manifest.Filter(k.Data, func(file string) bool { return selects(dir + file) }))
}

// removeSentManifests removes the manifests of the markers before the positions of a checkpoint.
func removeSentManifests(manifests *manifest.Store, positions []operator.Committed) (err error) {
	for _, p := range positions {
		l, err1 := parseLane(p.Split)
		at, err2 := parsePosition(p.Offset)
		if err1 != nil || err2 != nil {
			continue
		}
		err = errors.Join(err, manifests.DeleteFunc(func(id manifest.ID) bool {
			return id.Version <= at.Done && journal.LaneOf(id, l.Lanes) == l.Lane
		}))
	}
	return err
}
