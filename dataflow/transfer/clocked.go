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
// is zero if there is none.
func (a *assembler) identify(
	c *dataflow.Context[string, piece], k *Chunk, complete versionID,
) (id versionID, isNeedless bool, err error) {
	id, sent := versionOf(k), spanOf(k)
	if !sent.isKnown() {
		return id, id.Version < complete.Version || id == complete, nil
	}

	completeSent, err := a.sent.Get(c)
	if err != nil {
		return id, false, err
	}
	isSentAgain := completeSent.isKnown() && completeSent.Last < sent.First
	if id.Content == complete.Content && id.Version <= complete.Version && !isSentAgain {
		return complete, true, nil
	}
	open := maps.Collect(a.open.All(c))
	if other, ok := findUpload(open, k); ok {
		return other, false, nil
	}
	if precedes(id, sent, complete, completeSent) {
		return id, true, nil
	}

	// Versions of stored files must grow, and no hidden file may get the name of an earlier one.
	id.Version = max(id.Version, complete.Version+1)
	for open[id].Received > 0 {
		id.Version++
	}
	return id, false, nil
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
