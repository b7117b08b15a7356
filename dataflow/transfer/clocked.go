package transfer

import (
	"errors"
	"maps"

	"github.com/flyball-stream/flyball/dataflow"
)

// OpenMSIStream does not number versions. Its chunks have the modification time of their file, which goes back when a
// user restores a backup, and its receivers keep the content that arrives last. Partitions have no common order, so the
// assembler keeps the content that was sent last instead; see [Chunk.Sent]. The modification time decides only between
// versions that were sent at the same time.
//
// If a content is uploaded twice with another one between, its version may be made of chunks of both uploads, and its
// span then encloses the other span. But the later upload has each chunk, so some chunk comes twice. That shrinks the
// span to its end. If the other content has been stored by then, the chunk begins a new version, which is pending.
// Wherever the modification time overrules a later chunk, the log has a warning.

// A span says when the chunks of a version were sent, in milliseconds since 1970. The zero span is unknown.
type span struct {
	First, Last int64
	// Stated is the Version in the chunks. The version's ID may have a greater one.
	Stated uint64
}

// spanOf returns the span of one chunk.
func spanOf(k *Chunk) span {
	if len(k.FileHash) == 0 || k.Sent.UnixMilli() <= 0 {
		return span{}
	}
	return span{k.Sent.UnixMilli(), k.Sent.UnixMilli(), k.Version}
}

func (s span) isKnown() bool { return s != span{} }

// join returns the span of the chunks of both spans.
func (s span) join(other span) span {
	if !s.isKnown() {
		return other
	}
	if other.isKnown() {
		s.First, s.Last, s.Stated = min(s.First, other.First), max(s.Last, other.Last), max(s.Stated, other.Stated)
	}
	return s
}

// renew returns the span of a version after one of its chunks has come again.
func (s span) renew(chunk span) span {
	s = s.join(chunk)
	s.First = s.Last
	return s
}

// distance returns the time between two spans.
func (s span) distance(other span) int64 { return max(0, s.First-other.Last, other.First-s.Last) }

// precedes reports whether a version is older than another. Their IDs decide unless both spans are known.
func precedes(id versionID, s span, otherID versionID, other span) bool {
	switch {
	case !s.isKnown() || !other.isKnown():
		return id.Version < otherID.Version
	case s.Last < other.First || other.Last < s.First:
		return s.Last < other.First
	}
	return s.Stated < other.Stated
}

// identify returns the ID of a chunk's version, and whether the complete version makes the chunk needless. That version
// is zero if there is none, and identify may raise it; see [assembler.renewComplete].
func (a *assembler) identify(
	c *dataflow.Context[string, piece], k *Chunk, complete *versionID,
) (id versionID, isNeedless bool, err error) {
	id, sent := versionOf(k), spanOf(k)
	if !sent.isKnown() {
		return id, id.Version < complete.Version || id == *complete, nil
	}

	completeSent, err := a.sent.Get(c)
	if err != nil {
		return id, false, err
	}
	open := maps.Collect(a.open.All(c))
	if id.Content == complete.Content && completeSent.isKnown() {
		if err := a.renewComplete(c, k.Path, complete, completeSent.renew(sent), open); err != nil {
			return id, false, err
		}
	}
	if other, ok := findUpload(open, k); ok {
		return other, false, nil
	}
	isSentAgain := completeSent.isKnown() && completeSent.Last < sent.First
	if id.Content == complete.Content && id.Version <= complete.Version && !isSentAgain {
		return *complete, true, nil
	}
	if precedes(id, sent, *complete, completeSent) {
		return id, true, nil
	}

	// Versions of stored files must grow, and no hidden file may get the name of an earlier one.
	id.Version = max(id.Version, complete.Version+1)
	for open[id].Received > 0 {
		id.Version++
	}
	return id, false, nil
}

// renewComplete gives the complete version a new span, because a chunk has its content. It gives up the open versions
// of other contents that were sent before, and removes them from open. It raises the complete version to theirs, so
// that no later hidden file gets one of their names.
func (a *assembler) renewComplete(
	c *dataflow.Context[string, piece], path string, complete *versionID, sent span, open map[versionID]progress,
) (err error) {
	for id, p := range open {
		if id.Content != complete.Content && p.Sent.isKnown() && p.Sent.Last < sent.First {
			c.Count("versions given up", 1)
			c.Emit(piece{Chunk: Chunk{Path: path, Version: id.Version}, IsLate: true, Outdated: []versionID{id}})
			err = errors.Join(err, a.open.Delete(c, id))
			delete(open, id)
			complete.Version = max(complete.Version, id.Version)
		}
	}
	return errors.Join(err, a.setComplete(c, *complete, sent))
}

// findUpload returns the open version that a chunk continues. That is the nearest one with its content, whatever its
// modification time, because a file may be touched before its sender resumes. But a chunk that this version has already
// begins a new one if another content was sent between them.
func findUpload(open map[versionID]progress, k *Chunk) (nearest versionID, found bool) {
	id, sent := versionOf(k), spanOf(k)
	for other, p := range open {
		isSame := other.Content == id.Content && p.Count == k.Count || other == id && p.Count == 0
		if isSame && (!found || p.Sent.distance(sent) < open[nearest].Sent.distance(sent)) {
			nearest, found = other, true
		}
	}
	if p := open[nearest]; found && p.Sent.isKnown() && p.has(k.Index) {
		for _, between := range open {
			if p.Sent.Last < between.Sent.First && between.Sent.Last < sent.First {
				return id, false
			}
		}
	}
	return nearest, found
}

// setComplete records the latest version that is complete or refused.
func (a *assembler) setComplete(c *dataflow.Context[string, piece], id versionID, sent span) error {
	if !sent.isKnown() {
		return a.complete.Set(c, id) // a stale span does no harm: a topic has times in all records or in none
	}
	return errors.Join(a.complete.Set(c, id), a.sent.Set(c, sent))
}
