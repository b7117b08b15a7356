package transfer

import (
	"errors"

	"github.com/flyball-stream/flyball/dataflow"
)

// OpenMSIStream does not number versions. Its chunks have the modification time of their file, which goes back when a
// user restores a backup, and its receivers keep the content that arrives last. Partitions have no common order, so the
// assembler keeps the content that was sent last instead; see [Chunk.Sent]. The modification time decides only between
// versions that were sent at the same time.

// A span says when the chunks of a version were sent, in milliseconds since 1970. The zero span is unknown.
type span struct {
	First, Last int64
	// Stated is the Version in the chunks. That of the version's ID may be greater.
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

	taken := map[versionID]bool{}
	for other, p := range a.open.All(c) {
		// The time may differ, if the file was touched before its sender resumed.
		if other.Content == id.Content && p.Count == k.Count || other == id && p.Count == 0 {
			return other, false, nil
		}
		taken[other] = true
	}
	completeSent, err := a.sent.Get(c)
	if id.Content == complete.Content && id.Version <= complete.Version {
		return complete, true, err
	}
	if err != nil || precedes(id, sent, complete, completeSent) {
		return id, true, err
	}

	// Versions of stored files must grow, and no hidden file may get the name of an earlier one.
	id.Version = max(id.Version, complete.Version+1)
	for taken[id] {
		id.Version++
	}
	return id, false, nil
}

// setComplete records the latest version that is complete or refused.
func (a *assembler) setComplete(c *dataflow.Context[string, piece], id versionID, sent span) error {
	if !sent.isKnown() {
		return a.complete.Set(c, id) // a stale span does no harm: a topic has times in all records or in none
	}
	return errors.Join(a.complete.Set(c, id), a.sent.Set(c, sent))
}
