package nats

import (
	"cmp"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// storedOverhead is at least what a stream counts for a message besides its header and body, including its subject.
const storedOverhead = 4<<10 + 64

// A retention has what tells whether the holes in a stream's sequences are a loss. It has no clock or I/O.
type retention struct {
	isFiltered bool // the stream is a mirror that leaves out subjects, and keeps the sequences of its origin
	replaces   bool // it has a limit for each subject

	// The limits are zero if they remove nothing.
	maxAge            time.Duration
	maxMsgs, maxBytes uint64
	hasTTL            bool   // messages may expire by themselves
	hasMarkers        bool   // the server leaves a notice then
	largest           uint64 // the most bytes of a message

	now, created      time.Time
	msgs, bytes, last uint64
}

// retentionOf describes a stream. The time now is for servers that do not tell theirs.
func retentionOf(info *jetstream.StreamInfo, maxPayload int64, now time.Time) retention {
	c := &info.Config
	r := retention{
		isFiltered: c.Mirror != nil && hasFilter(c.Mirror), replaces: c.MaxMsgsPerSubject > 0,
		maxAge: c.MaxAge, hasTTL: c.AllowMsgTTL, hasMarkers: c.SubjectDeleteMarkerTTL > 0,
		largest: uint64(cmp.Or(max(0, int64(c.MaxMsgSize)), maxPayload)) + storedOverhead,
		now:     cmp.Or(info.TimeStamp, now), created: info.Created,
		msgs: info.State.Msgs, bytes: info.State.Bytes, last: info.State.LastSeq,
	}
	if c.Discard == jetstream.DiscardOld {
		r.maxMsgs, r.maxBytes = uint64(max(0, c.MaxMsgs)), uint64(max(0, c.MaxBytes))
	}
	return r
}

func hasFilter(mirror *jetstream.StreamSource) bool {
	takesAll := func(filter string) bool { return filter == "" || filter == ">" }
	if len(mirror.SubjectTransforms) == 0 {
		return !takesAll(mirror.FilterSubject)
	}
	return !slices.ContainsFunc(mirror.SubjectTransforms, func(t jetstream.SubjectTransformConfig) bool {
		return takesAll(t.Source)
	})
}

// explains reports whether it is no loss that the stream begins behind the sequence from. That takes a filter or a
// limit for each subject, and no other limit that can have been reached. The messages from that sequence on were not
// stored before since, which is zero if that is not known.
func (r retention) explains(from uint64, since time.Time) bool {
	if !r.isFiltered && !r.replaces {
		return false
	}
	if r.maxAge > 0 && r.now.Sub(cmp.Or(since, r.created)) >= r.maxAge {
		return false
	}
	// A limit removes the oldest messages first, so the unread ones alone must have exceeded it. A stream that was
	// full stays so, unless messages expire by themselves, or smaller ones replace them.
	var gone uint64
	if unread := r.last + 1 - min(from, r.last+1); unread > r.msgs {
		gone = unread - r.msgs
	}
	moreMsgs, moreLargest := uint64(1), uint64(1)
	if r.replaces || r.hasTTL {
		moreLargest = gone
	}
	if r.hasTTL {
		moreMsgs = gone
	}
	return (r.maxMsgs == 0 || r.msgs+moreMsgs <= r.maxMsgs) &&
		(r.maxBytes == 0 || r.bytes+moreLargest*r.largest <= r.maxBytes)
}
